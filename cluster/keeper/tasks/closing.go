package tasks

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// A copy waits behind every commit of its donor, and the commits of a lossless primary wait for a replica. So a primary
// without one takes no writes while it donates.

// closeWait bounds the wait for the primary to become read-only. It ends before the unreported task counts as lost.
const closeWait = 12 * time.Second

// closingFor returns the view for planning a clone that closes the primary, if that is needed and allowed. clone_alone
// allows it while writes wait anyway. Only an operator's holdWrites stops writes that the recipient acknowledges.
func (v view) closingFor(recipient string, holdWrites bool) view {
	p := v.servers[v.primary()]
	group := v.stops()
	silent := func(address string) bool { return address != recipient && !v.servers[address].fresh }
	unseen := slices.ContainsFunc(v.group.ReplicaSet(), silent) && p.SemiSync.Clients > 0 && !p.commitsStuck() // a server may outlive its agent
	allowed := holdWrites || v.group.Settings.CloneAlone && !group.Acknowledges(recipient)
	commitsWouldWait := group.CommitsWait() && !group.Relieved(recipient) && !unseen
	v.closing = allowed && commitsWouldWait && p.Tasks.CanRepair && !v.group.Rewind.Closed
	return v
}

// closedFor reports whether the running clone of a server has closed the primary.
func (v view) closedFor(recipient string) bool {
	return slices.ContainsFunc(v.history(recipient, fsm.TaskClone), func(t *fsm.Task) bool {
		return t.Closes && t.Running() && t.Committed == v.group.Committed
	})
}

func (s server) commitsStuck() bool {
	return s.SemiSync.Waiting > 0 && s.SemiSync.WaitMS >= ackStuck.Milliseconds()
}

// awaitClosed waits until the primary of a closing clone is read-only, and has no waiting commit.
func (f *Feature) awaitClosed(ctx context.Context, t *fsm.Task) error {
	ctx, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	for {
		v, err := f.groupIn(f.env.Store.State(), t.Key.Address)
		if err != nil {
			return err
		}
		if p := v.servers[v.primary()]; p.alive() && v.primaryClosed() && p.SemiSync.Waiting == 0 {
			return nil
		}
		if !wait.Sleep(ctx, doubtLook) {
			return refused("the primary %s did not become read-only for the clone: see its agent's log", v.primary())
		}
	}
}
