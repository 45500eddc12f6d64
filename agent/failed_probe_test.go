package agent

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// failOneProbe leaves the agent without a state of a server that answers again.
func (r *rig) failOneProbe() {
	r.t.Helper()
	r.db.set(func() { r.db.fail["State"] = mysql.ErrUnreachable })
	if _, err := r.server.Probe(r.t.Context()); err == nil {
		r.t.Fatal("the probe has not failed")
	}
	r.db.set(func() { delete(r.db.fail, "State") })
}

// R20: an order that succeeds does not show whether the replica acknowledges. The keepers would take it off the record.
func TestOrderAfterAFailedProbeLeavesSemiSyncUnknown(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.keep(1, replicaSays(true))
		r.failOneProbe()
		answer, err := r.give(stamp(2, api.StepFencing), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders"})
		ok(t, err)
		if !answer.Alive {
			t.Error("a server that has carried out the order is not alive")
		}
		if r.server.WritableReplica() {
			t.Error("the read-only replica counts as writable")
		}

		dropped := replicaSays(false)
		dropped.Stamp = stamp(2, api.StepIdle)
		_, _, err = r.reconciler.Adopt(t.Context(), dropped)
		ok(t, err)
		r.semiSync.Reconcile(t.Context(), []api.Grant{dropped}, api.Moment{Index: 2}, new(rolelock.Backoff))
		if s := r.says(); s.Known || !s.Replica || s.Acted.Index != 1 {
			t.Errorf("the replica still acknowledges, and says %+v", s)
		}

		r.keep(2, dropped)
		r.did("SemiSyncReplica true", "StopReceiving", "Binlog slave", "SemiSyncReplica false")
		if s := r.says(); !s.Known || s.Replica || s.Acted.Index != 2 {
			t.Errorf("after the next probe it says %+v", s)
		}
	})
}

// R29: after a failed probe, only a new one shows whether the candidate is still the process that the switch has compared.
func TestPromotionAfterAFailedProbe(t *testing.T) {
	for name, restarts := range map[string]bool{"the same process": false, "a restart": true} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				state := replica()
				state.Started, state.Uptime = 1000, 1
				r := newLeased(t, state)
				r.keep(1, replicaSays(false))
				r.failOneProbe()
				_, err := r.prepare(2)
				ok(t, err)
				r.failOneProbe()
				if restarts {
					r.db.set(func() { r.db.state.Started = 2000 })
				}
				_, err = r.promote(2)
				if restarts {
					refused(t, err, api.NotReady)
					r.did()
				} else {
					ok(t, err)
					r.did("Promote")
				}
				if admitted := r.memory.Get().Admitted; admitted != 1000 {
					t.Errorf("the admitted process started at %d", admitted)
				}
			})
		})
	}
}
