package failsafe

import (
	"encoding/json"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// asksReplicaAt runs a round against a prepared replica that has seen that stamp.
func (r *rig) asksReplicaAt(t *testing.T, seen api.Stamp) error {
	replica := rolestate.Memory{Address: other, HostGroup: "orders", Failsafe: true, Role: rolestate.RoleNotPrimary, Stamp: seen, Prepared: seen.Generation}
	r.Reach(answering(func(body []byte) (*wire.Response, error) {
		var asked api.PromiseFailsafeRequest
		if err := json.Unmarshal(body, &asked); err != nil {
			return nil, err
		}
		return promiseOf(t, body, other), refuses(replica, asked, seen)
	}))
	return r.round(t.Context())
}

// TestStepsAfterTheOpening (R18g): the keepers die while the new primary, a replica and a proxy are at any steps of the switch.
func TestStepsAfterTheOpening(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, mine := range []uint8{api.StepPromoting, api.StepIdle} {
			r := newRig(t, own, other)
			r.memory.Stamp, r.memory.Committed = stamp(2, mine), 2
			for _, theirs := range []uint8{api.StepStopping, api.StepFencing, api.StepCatchingUp, api.StepPromoting, api.StepIdle} {
				if err := r.asksReplicaAt(t, stamp(2, theirs)); err != nil {
					t.Errorf("primary at step %d, replica at %d: %v", mine, theirs, err)
				}
				answer, err := r.Lend(api.BorrowLeaseRequest{HostGroup: "orders", Stamp: stamp(2, theirs)})
				if err != nil || answer.Grant.Stamp != stamp(2, max(mine, theirs)) {
					t.Errorf("primary at step %d, proxy at %d: lent with %s, %v", mine, theirs, answer.Grant.Stamp, err)
				}
			}
			for _, later := range []api.Stamp{stamp(3, api.StepRequested), stamp(3, api.StepIdle), {Epoch: 1, Generation: 2, Step: api.StepIdle}} {
				refused(t, r.asksReplicaAt(t, later), api.StaleGeneration)
				_, err := r.Lend(api.BorrowLeaseRequest{HostGroup: "orders", Stamp: later})
				refused(t, err, api.StaleGeneration)
			}
			r.state.ReadOnly = true // promises were missing for a while
			ok(t, r.asksReplicaAt(t, stamp(2, api.StepCatchingUp)))
		}
	})
}

// TestStepsBeforeTheOpening (R18g): steps still count for the old primary, and for a new one that was never writable.
func TestStepsBeforeTheOpening(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, own, other)
		r.memory.Stamp, r.memory.Committed = stamp(2, api.StepRequested), 1
		refused(t, r.asksReplicaAt(t, stamp(2, api.StepStopping)), api.StaleGeneration)
		refused(t, r.asksReplicaAt(t, stamp(2, api.StepIdle)), api.StaleGeneration)
		_, err := r.Lend(api.BorrowLeaseRequest{HostGroup: "orders", Stamp: stamp(2, api.StepIdle)})
		refused(t, err, api.StaleGeneration)

		r.memory.Stamp, r.memory.Committed, r.state.ReadOnly = stamp(2, api.StepPromoting), 2, true
		refused(t, r.asksReplicaAt(t, stamp(2, api.StepCatchingUp)), api.NoPromise)
		ok(t, r.asksReplicaAt(t, stamp(2, api.StepIdle))) // the replica knows that it opened before its agent restarted
	})
}
