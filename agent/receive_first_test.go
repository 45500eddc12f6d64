package agent

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestRollbackResumesByGrant (R53): no order to resume arrives, and the failover's order still waits for the applier.
func TestRollbackResumesByGrant(t *testing.T) {
	for name, step := range map[string]uint8{"rolling back": api.StepRollingBack, "rolled back": api.StepIdle} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newLeased(t, replica())
			_, err := r.prepare(2)
			ok(t, err)
			catchingUp := stamp(2, api.StepCatchingUp)
			_, err = r.give(catchingUp, api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: primary}})
			ok(t, err)
			k := &keeper{grants: []api.Grant{grant(catchingUp, 1, primary, false)}}
			r.db.set(func() { r.db.hang["Drain"] = true })
			r.run(k)
			drained := make(chan error, 1)
			go func() {
				drained <- errorOf(r.give(catchingUp, api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: me(), TimeoutMS: 60_000}))
			}()
			eventually(t, "the order outlasts some grants", func() bool { return r.db.hanging.Load() == 1 && k.count() > 5 })
			if r.db.called("Follow") != 0 {
				t.Fatal("it receives before the rollback")
			}
			recorded := time.Now()
			k.set(func() { k.grants = []api.Grant{grant(stamp(2, step), 1, primary, true)} })
			eventually(t, "it receives", func() bool { return r.db.called("Follow") == 1 })
			if took := time.Since(recorded); took > 2*stoppedBeat {
				t.Errorf("that took %s", took)
			}
			refused(t, <-drained, api.StaleGeneration)
		})
	}
}
