package proxy

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// tellFeed passes a grant that the group has applied to the readers of its binary log. sent is the time of the heartbeat.
func (g *group) tellFeed(grant api.Grant, sent lease.Instant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if grant.Stamp == g.state.Stamp && grant.Primary.Address == g.state.Current.Address {
		grant.Confirmed.Era = g.last.feedEra
		g.feed.Follow(g.state.Current.primary(), grant, sent, g.askForFeed)
	}
}

// askForFeed triggers a heartbeat that the leader answers at once. Its usual wait for other heartbeats would add to the readers'
// lag, which is a standby's possible loss.
func (g *group) askForFeed() {
	g.feedAsks.Store(true)
	g.poke()
}
