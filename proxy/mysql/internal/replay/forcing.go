package replay

import (
	"cmp"
	"context"
	"errors"

	"github.com/zerokeeper/zero/transport/lease"
)

// A former time or id is right only while no other client has written since the loss. An older time would put a row's versions
// out of order. An id may have gone to a row that is deleted again, so that no key refuses it.

var errHoldEnded = errors.New("it has forced a time or an id, and other clients may have written meanwhile")

// Forced is what a step gets from its earlier run. The zero value leaves both to the server.
type Forced struct {
	Time     string // see state.Statement.Time
	InsertID uint64
}

// forcing says whether a Run may force values.
type forcing struct {
	peers *Peers
	lost  lease.Instant // of the transaction, and not of a later attempt
	hold  string        // the first that has covered the loss; others may have written before a second
	used  bool          // by the current attempt
}

// allowed goes by the last order or grant.
func (f *forcing) allowed() bool {
	now := f.peers.covering(f.lost)
	f.hold = cmp.Or(f.hold, now)
	return now != "" && now == f.hold
}

// check returns errHoldEnded if the attempt must roll back. Its nil is final only after a heartbeat that followed the last step.
func (f *forcing) check() error {
	if f.used && !f.allowed() {
		return errHoldEnded
	}
	return nil
}

// formerValues decides what to force on the step that runs next.
func (r *Run) formerValues(ctx context.Context, step *Step) (Forced, idPlan, error) {
	if !r.forcing.allowed() {
		return Forced{}, idPlan{}, nil
	}
	plan, err := r.planID(ctx, step)
	forced := Forced{Time: step.time, InsertID: plan.force}
	r.forcing.used = r.forcing.used || forced != Forced{}
	return forced, plan, err
}
