package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Check is a named health check. Run returns nil or the problem.
type Check struct {
	Name string
	// Live means that a failure calls for a restart. Any failed check means that
	// the node should get no requests.
	Live bool
	Run  func(ctx context.Context) error
}

// Checks returns this node's health checks.
func (n *Node) Checks() []Check {
	return []Check{
		{"running", true, func(context.Context) error { return n.usable() }},
		{"member", false, func(context.Context) error { return n.joined() }},
		{"leader", false, func(context.Context) error { return n.contact() }},
		{"caught-up", false, func(context.Context) error { return n.caughtUp() }},
		{"voter", false, func(context.Context) error { return voting(n.configuration(), n.record(), n.State()) }},
		{"disk", false, func(context.Context) error { return n.stores.space.alarm() }},
	}
}

// voting is nil when the group can spare another keeper for this one. A follower's commit index ends with its own log, so only
// the record of this start proves that it has the entries that it missed.
func voting(config raft.Configuration, own fsm.Member, state *fsm.State) error {
	if known := state.Member(own.ID); known == nil || known.Incarnation != own.Incarnation {
		return api.Errorf(api.NotReady, "this keeper has not applied the log up to its own start yet")
	}
	if server, member := find(config, raft.ServerID(own.ID)); !member || server.Suffrage != raft.Voter {
		return api.Errorf(api.NotReady, "this keeper has no vote yet")
	}
	return nil
}

// Leading returns nil if this node leads and has applied all earlier terms. A
// follower's error names the leader.
func (n *Node) Leading() error {
	if err := n.usable(); err != nil {
		return err
	}
	term, leading := n.leads()
	if !leading {
		return n.notLeader()
	}
	if !n.tenures.barrierDone(term) {
		return api.Errorf(api.NotReady, "elected in term %d, not complete yet", term)
	}
	return nil
}
