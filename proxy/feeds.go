package proxy

import (
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/lease"
)

// feedsOf names the host groups that have a user with read_binlog.
func feedsOf(c *conf.Config) (groups []string) {
	for i := range c.Users {
		if u := &c.Users[i]; u.ReadBinlog && !slices.Contains(groups, u.HostGroup) {
			groups = append(groups, u.HostGroup)
		}
	}
	return groups
}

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
