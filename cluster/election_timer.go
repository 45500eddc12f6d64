package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/wait"
)

// promptStep is the reduction of Heartbeat that makes raft check the last
// contact.
const promptStep = time.Microsecond

// promptLoop makes a follower react to a silent leader as soon as Heartbeat has
// passed, and never sooner.
//
// raft v1.7.3 checks the last contact on a random timer of one to two
// Heartbeats. With pre-vote, a majority must have checked before anyone wins,
// so an election takes 2.2 Heartbeats on average. ReloadConfig with a shorter
// Heartbeat triggers the check at once. That cuts the wait to little more than
// one Heartbeat.
func (n *Node) promptLoop(ctx context.Context) {
	heartbeat := n.cfg.Timing.Heartbeat
	for ctx.Err() == nil {
		due := heartbeat + time.Duration(n.place())*heartbeat/6
		silence := time.Since(n.raft.LastContact())
		switch {
		case n.raft.State() != raft.Follower || n.Leader().ID == "":
			wait.Sleep(ctx, heartbeat/4)
		case silence < due:
			wait.Sleep(ctx, due-silence)
		default:
			n.prompt(heartbeat)
			wait.Sleep(ctx, heartbeat/4)
		}
	}
}

// place is this node's rank by member id among the following voters. They check
// in turn, because simultaneous candidates split the vote. The voter whose
// check completes a majority wins.
func (n *Node) place() int {
	leader, place := n.Leader().ID, 0
	for _, s := range n.configuration().Servers {
		if s.Suffrage == raft.Voter && string(s.ID) != leader && string(s.ID) < n.ID() {
			place++
		}
	}
	return place
}

// prompt makes a follower check its last contact now.
func (n *Node) prompt(heartbeat time.Duration) {
	for _, h := range []time.Duration{heartbeat, heartbeat - promptStep} {
		n.reload(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout = h })
	}
}
