package fleet

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// grantsNothing fails unless a proxy and the primary's agent are refused with NotReady, and nothing is noted.
func (r *rig) grantsNothing(before func()) {
	r.t.Helper()
	for who, beat := range map[string]func() (api.HeartbeatAnswer, error){
		"the proxy": func() (api.HeartbeatAnswer, error) { return r.proxy("p1", up) },
		"the agent": func() (api.HeartbeatAnswer, error) { return r.agent(db0, api.AgentHeartbeatRequest{}) },
	} {
		r.store.Prove = nil
		r.term.Store(envtest.Term)
		if answer := r.must(beat()); answer.LeaseMS != timing.Lease.Milliseconds() || !answer.Grants[0].Open {
			r.t.Errorf("with a proof %s is answered %+v", who, answer)
		}
		r.Leases.reset()
		before()
		if answer, err := beat(); !errors.Is(err, api.ErrNotReady) {
			r.t.Errorf("%s is answered %+v, %v", who, answer, err)
		}
		if len(r.Leases.last) != 0 {
			r.t.Errorf("grants are noted for %s: %v", who, r.Leases.last)
		}
	}
}

// R1: without a proof there is no lease.
func TestLeaseOnlyOnProof(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.grantsNothing(func() {
			r.store.Prove = func() error { return api.Errorf(api.NotReady, "leadership cannot be proven") }
		})
	})
}

// R1: a leader that is deposed while it proves grants nothing, whatever the proof says.
func TestDeposedLeaderGrantsNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.grantsNothing(func() { r.store.Prove = func() error { r.term.Add(1); return nil } })
	})
}

// R2: a new leader counts a whole wait for everybody, also for whom it never heard; then from its own grants, for the groups
// that were open.
func TestOut(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		l, wait := newRig(t).Leases, timing.Wait
		if left := l.left("nobody", "g"); left < wait/2 {
			t.Errorf("a new leader waits %v", left)
		}
		l.since = lease.Now().Add(-2 * wait)
		if left := l.left("nobody", "g"); left != 0 {
			t.Errorf("one that was granted nothing is waited for %v", left)
		}
		l.last[granted{"p", "g"}] = lease.Now().Add(-wait / 3)
		if left := l.left("p", "g"); left < wait/3 || left > wait-wait/3 {
			t.Errorf("%v left of a grant %v ago", left, wait/3)
		}
		if l.left("p", "other") != 0 {
			t.Error("a grant of one group counts for another")
		}
		l.reset()
		if left := l.left("p", "other"); left < wait/2 {
			t.Errorf("the next term waits %v", left)
		}
	})
}

// R5: a successor waits for the old process's lease, and the wait leaves no trace.
func TestReplacedProcessIsForgotten(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		successor := wire.Principal{ID: "p1", Hello: api.HelloRequest{Cluster: "shop", Address: "p1:3307", Incarnation: "p1-2"}}
		impatient, cancel := context.WithCancel(t.Context())
		cancel()
		if err := r.server.register(impatient, &wire.Request{}, successor, "", ""); err == nil {
			t.Error("the successor is registered while the old process has a lease")
		}
		r.silence(time.Hour)
		if err := r.server.register(t.Context(), &wire.Request{}, successor, "", ""); err != nil {
			t.Error(err)
		}
		if len(r.Leases.leaving) != 0 {
			t.Errorf("still leaving: %v", r.Leases.leaving)
		}
	})
}
