package directory

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// predecessorSilence is how long a registration must be silent before a process with the same address and key replaces it.
const predecessorSilence = 2 * api.NodeBeat

// admitNode registers a node, unless a running node has its name. The state machine refuses another address or key.
// A copy of a node's host has the same of both, and only the first node's heartbeats tell that copy from a restart.
func (f *Feature) admitNode(ctx context.Context, c *rpc.Request[api.NodeRecord]) (written api.Written, err error) {
	if err := ownNode(c.Caller, c.Body.NodeID); err != nil {
		return written, err
	}
	if err = f.awaitPredecessor(ctx, c.Body); err == nil {
		written, err = f.nodeOnline(ctx, c)
	}
	if errors.Is(err, &api.Error{Code: api.Conflict}) {
		twin := c.Caller
		twin.ID = c.Body.NodeID
		f.env.NoteTwin(twin, c.Body.ServiceAddr)
	}
	return written, err
}

// awaitPredecessor waits until the registration that a node would replace is silent. A heartbeat meanwhile is a Conflict.
func (f *Feature) awaitPredecessor(ctx context.Context, node api.NodeRecord) error {
	for asked := time.Now(); ; {
		if err := f.env.Leads(); err != nil {
			return err
		}
		state := f.env.Store.State()
		old := state.Node(node.NodeID)
		if !sameNode(old, node) || !state.Registered(old.ID, old.ConnectionID) || old.ConnectionID == node.ConnectionID {
			return nil
		}
		switch last := f.beats.last(refOf(old)); {
		case last.After(asked):
			return api.Errorf(api.Conflict, "another node named %s runs with this address and key: give each node its own name and data directory", old.ID)
		case !last.IsZero() && time.Since(last) >= predecessorSilence, time.Since(asked) >= predecessorSilence:
			return nil
		}
		if !wait.Sleep(ctx, api.NodeBeat/10) {
			return api.Errorf(api.NotReady, "the previous node %s may still run: %v", old.ID, ctx.Err())
		}
	}
}

func sameNode(old *fsm.Node, node api.NodeRecord) bool {
	return old != nil && old.Address == node.ServiceAddr && old.Fingerprint == node.Fingerprint
}
