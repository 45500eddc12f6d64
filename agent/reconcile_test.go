package agent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestReconcile(t *testing.T) {
	for _, test := range []struct {
		name  string
		state mysql.State
		grant api.Grant
		did   []string
	}{
		{"nothing to do", writable(), grant(stamp(1, api.StepIdle), 1, own, true), nil},
		{"made writable", fenced(), grant(stamp(1, api.StepIdle), 1, own, true), []string{"Promote"}},
		{"made read-only, then a replica", writable(), grant(stamp(1, api.StepIdle), 1, primary, true), []string{"SetReadOnly", "Follow"}},
		{"left alone in a switch", fenced(), grant(stamp(1, api.StepFencing), 0, own, false), nil},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newLeased(t, test.state)
			for range 3 {
				ok(t, r.hear(test.grant))
			}
			r.did(test.did...)
			if m := r.memory.Get(); m.Stamp != test.grant.Stamp || m.HostGroup != "orders" {
				t.Errorf("remembered: %+v", m)
			}
		})
	}
}

// TestLateGrants: one that is older than what was seen is passed over.
func TestLateGrants(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		_, err := r.prepare(2)
		ok(t, err)
		r.db.set(func() { r.db.state = fenced() })
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, own, true)))
		r.did()
		if m := r.memory.Get(); m.Prepared != 2 || m.Stamp != stamp(2, api.StepStopping) {
			t.Errorf("%+v", m)
		}
	})
}

// TestAnotherGroup: generations of the group before mean nothing in this one.
func TestAnotherGroup(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		_, err := r.prepare(5)
		ok(t, err)
		moved := grant(stamp(2, api.StepIdle), 2, own, true)
		moved.HostGroup, moved.Committed = "users", 5
		ok(t, r.hear(moved))
		r.did() // prepared for generation 5 of orders, not of users
		if m := r.memory.Get(); m.HostGroup != "users" || m.Prepared != 0 || m.Stamp != stamp(2, api.StepIdle) {
			t.Errorf("%+v", m)
		}
		_, err = r.prepare(6)
		refused(t, err, api.IdentityMismatch)
	})
}

func (r *rig) alarmed(part string) {
	r.t.Helper()
	alarm := r.View().Alarm
	if (alarm == "") != (part == "") || !strings.Contains(alarm, part) {
		r.t.Errorf("alarm %q, want one with %q", alarm, part)
	}
	if said := r.heartbeat(1).Alarm; said != alarm {
		r.t.Errorf("the heartbeat says %q", said)
	}
}

func TestAlarms(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		named := grant(stamp(1, api.StepIdle), 0, own, true)
		ok(t, r.hear(named))
		r.alarmed("correct active_write")
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 0, primary, true)))
		r.alarmed("")
		named.Primary.ServerID = "8"
		ok(t, r.hear(named))
		r.alarmed("not 8")
		r.did()

		r = newLeased(t, fenced())
		r.db.fail["Promote"] = fmt.Errorf("promotion: %w", mysql.ErrMultiSource)
		refused(t, r.hear(grant(stamp(1, api.StepIdle), 1, own, true)), api.SetDatabase)
		r.alarmed("should be writable and is not")
		delete(r.db.fail, "Promote")
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, own, true)))
		r.alarmed("")

		r = newLeased(t, fenced())
		for err, want := range map[error]string{
			&mysql.ErrantError{GTIDs: []mysql.GTID{{Domain: 0, Server: 1, Seq: 9}}}: "errant transactions",
			mysql.ErrPurged: "; stop this agent, rebuild the server",
		} {
			r.db.fail["Follow"] = err
			if err := r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)); err == nil {
				t.Error("no error")
			}
			r.alarmed(want)
		}
		r.db.fail["Follow"] = nil
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)))
		r.alarmed("")
	})
}

// TestBackoff: what fails is tried less and less often, until the keepers say
// something else.
func TestBackoff(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, fenced())
		r.db.fail["Follow"] = errors.New("no")
		_, err := r.server.Probe(t.Context())
		ok(t, err)
		wait := new(rolelock.Backoff)
		for range 5 {
			_ = r.reconciler.Apply(t.Context(), grant(stamp(1, api.StepIdle), 1, primary, true), true, wait) // what it says is counted
		}
		if n := r.db.called("Follow"); n != 1 {
			t.Errorf("tried %d times at once", n)
		}
		if err := r.reconciler.Apply(t.Context(), grant(stamp(2, api.StepIdle), 1, primary, true), true, wait); err == nil {
			t.Error("another grant was not tried at once")
		}
	})
}

// TestOrderInterruptsTheReconcileLoop: an order does not wait for a server that is made
// to follow by the way.
func TestOrderInterruptsTheReconcileLoop(t *testing.T) {
	for _, hangs := range []string{"Follow", "SetReadOnly"} {
		simnet.Run(t, hangs, func(t *testing.T) {
			state := fenced()
			if hangs == "SetReadOnly" {
				state = writable()
			}
			r := newLeased(t, state)
			r.db.hang[hangs] = true
			reconciled := make(chan error, 1)
			go func() { reconciled <- r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)) }()
			eventually(t, "the reconcile loop is at it", func() bool { return r.db.called(hangs) == 1 })
			began := time.Now()
			_, err := r.fence(2)
			ok(t, err)
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("the order waited for %v", took)
			}
			if err := <-reconciled; err != nil {
				t.Errorf("that is not the reconcile loop's failure: %v", err)
			}
			r.alarmed("")
		})
	}
}

// TestOrderWaitsForAPromotion: half of one would be the worst of all.
func TestOrderWaitsForAPromotion(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, fenced())
		r.db.hang["Promote"] = true
		ctx, stop := context.WithCancel(t.Context())
		reconciled := make(chan error, 1)
		go func() {
			reconciled <- r.reconciler.Apply(ctx, grant(stamp(1, api.StepIdle), 1, own, true), true, new(rolelock.Backoff))
		}()
		eventually(t, "the reconcile loop is at it", func() bool { return r.db.called("Promote") == 1 })
		hurry, cancel := context.WithTimeout(r.call, 20*time.Millisecond)
		defer cancel()
		_, err := r.giveWithin(hurry, stamp(2, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: me(), BoundMS: 1000})
		refused(t, err, api.Busy)
		if r.db.called("Fence") != 0 {
			t.Error("fenced in the middle of a promotion")
		}
		stop()
		<-reconciled
		_, err = r.fence(2)
		ok(t, err)
	})
}

// TestRenewed: replication whose password was changed is set up again as soon as the agent has the new one.
func TestRenewed(t *testing.T) {
	for _, c := range []struct {
		name    string
		errno   uint
		retry   int64
		reach   error
		did     []string
		alarmed string
	}{
		{"the agent has the new password", 1045, 1, nil, []string{"Reach", "Follow"}, ""},
		{"it has the old one as well", 1045, 1, fmt.Errorf("%w: no", mysql.ErrLogin), []string{"Reach"}, "the agents' password for it is refused as well"},
		{"the source is away", 2003, 1, nil, nil, "source not reachable"},
		{"the source is back, and the next try is far", 2003, 60, nil, []string{"Reach", "Follow"}, ""},
		{"the source is away, and the next try is far", 2003, 60, errors.New("refused"), []string{"Reach"}, "source not reachable"},
	} {
		simnet.Run(t, c.name, func(t *testing.T) {
			state := replica()
			state.Replication.IORunning, state.Replication.IOErrno, state.Replication.ConnectRetry = "Connecting", c.errno, c.retry
			r := newLeased(t, state)
			r.db.set(func() { r.db.fail["Reach"] = c.reach })
			if err := r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)); err != nil && c.reach == nil {
				t.Error(err)
			}
			r.did(c.did...)
			r.alarmed(c.alarmed)
		})
	}
}
