package agent

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// brief is the shortest lease that the tests use. A busy machine can miss it, so a test that must keep it runs in simulated time.
const brief = 1500 * time.Millisecond

func (d *fakeDatabase) readOnly() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state.ReadOnly
}

// TestLeaseEnds: a server is read-only before the lease ends that made it
// writable, and writable again with the next one (R14, R15).
func TestLeaseEnds(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}, length: brief}
		r := newRig(t, fenced())
		r.run(k)
		eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
		k.set(func() { k.down = true })
		end := r.leaseEnd()
		eventually(t, "it is read-only", r.db.readOnly)
		if left := clock.Until(end); left < clock.For(brief).Kill {
			t.Errorf("read-only %v before the end of the lease", left)
		}
		k.set(func() { k.down = false })
		eventually(t, "it is writable again", func() bool { return !r.db.readOnly() })

		// Granted without a lease, then not open: both end it.
		k.set(func() { k.length = -1 })
		eventually(t, "without a lease it is read-only", r.db.readOnly)
		k.set(func() { k.length = 0 })
		eventually(t, "it is writable again", func() bool { return !r.db.readOnly() })
		if r.db.called("Kill") != 0 {
			t.Error("it was killed")
		}
	})
}

// TestHangsAtTheEnd: a server that does not become read-only is dead before the
// lease ends, and the keepers hear of it.
func TestHangsAtTheEnd(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}, length: brief}
		r := newRig(t, fenced())
		r.run(k)
		eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
		r.db.set(func() { r.db.hang["SetReadOnly"], r.db.hang["State"] = true, true })
		k.set(func() { k.length = -1 }) // it goes on to answer, and grants nothing
		eventually(t, "it is killed", func() bool { return r.db.called("Kill") > 0 })
		if left := clock.Until(r.leaseEnd()); left < 0 {
			t.Errorf("killed %v after the end of the lease", -left)
		}
		eventually(t, "the keepers are told", func() bool { b := k.last(); return b.Dead && b.MySQL.Status == 0 })
	})
}

// TestRenewedInBetween: a lease that comes while the server is being fenced
// leaves it alive, and writable in the end.
func TestRenewedInBetween(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}, length: brief}
		r := newRig(t, fenced())
		r.run(k)
		eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
		before := r.db.called("SetReadOnly")
		r.db.set(func() { r.db.hang["SetReadOnly"] = true })
		k.set(func() { k.down = true })
		eventually(t, "it is being fenced", func() bool { return r.db.called("SetReadOnly") > before })
		k.set(func() { k.down = false })
		r.db.set(func() { r.db.hang["SetReadOnly"] = false })
		n := k.count()
		eventually(t, "heartbeats go on", func() bool { return k.count() > n+8 })
		if r.db.called("Kill") != 0 || r.db.readOnly() {
			t.Error("it was killed, or is not writable")
		}
	})
}

// TestStarts: an agent that starts has no lease, unless it takes one up.
func TestStarts(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
		r := newRig(t, fenced())
		stop := r.runUntil(k)
		eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
		eventually(t, "the lease is on the disk", func() bool { n := k.count(); return n > 3 })
		stop()
		fences := r.db.called("SetReadOnly")
		ok(t, r.Close())

		next := reopen(t, r.dir, r.db) // at once, the lease is alive
		next.call = r.call
		if err := next.lease.Holds(); err != nil {
			t.Fatal("the lease was not taken up:", err)
		}
		n := k.count()
		stop = next.runUntil(k)
		eventually(t, "heartbeats", func() bool { return k.count() > n+2 })
		stop()
		if r.db.called("SetReadOnly") != fences || r.db.readOnly() {
			t.Error("a restart within the lease made it read-only")
		}
		ok(t, next.Close())

		// After a fence, durable before its answer, nothing is taken up.
		next = reopen(t, r.dir, r.db)
		_, err := next.fence(2)
		ok(t, err)
		ok(t, next.Close())
		r.db.set(func() { r.db.state.ReadOnly = false })
		next = reopen(t, r.dir, r.db)
		if next.lease.Holds() == nil {
			t.Error("a lease was taken up that was given back")
		}
		n = k.count()
		k.set(func() { k.grants = nil })
		stop = next.runUntil(k)
		eventually(t, "heartbeats", func() bool { return k.count() > n })
		if !r.db.readOnly() {
			t.Error("it beat before the server was read-only")
		}
		stop()
		ok(t, next.Close())
	})
}

// TestStartOfAHungPrimary: what may be writable and cannot be made read-only is
// killed at a start; a server that only refuses the agent is not.
func TestStartOfAHungPrimary(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		role   string
		fail   error
		killed bool
	}{{"it was the primary", rolestate.RolePrimary, nil, true}, {"it was not", rolestate.RoleNotPrimary, nil, false}} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newRig(t, writable())
			m := r.memory.Get()
			m.Role, m.HostGroup, m.ServerID = test.role, "orders", "7"
			ok(t, r.remember(m))
			ok(t, r.Close())
			r.db.set(func() { r.db.hang["SetReadOnly"], r.db.hang["State"] = true, true })
			next := reopen(t, r.dir, r.db, func(c *Config) { c.StateTimeout = 300 * time.Millisecond })
			k := &keeper{length: -1}
			next.run(k)
			eventually(t, "it beats", func() bool { return k.count() > 0 })
			if killed := r.db.called("Kill") > 0; killed != test.killed {
				t.Errorf("killed: %v", killed)
			}
			if test.killed && !k.last().Dead {
				t.Errorf("%+v", k.last())
			}
		})
	}
}

// TestDeath: a dead server is told of at once, its fence is confirmed, and it is
// read-only before anything when it comes back writable (R21).
func TestDeath(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
		r := newRig(t, fenced())
		r.run(k)
		eventually(t, "it is writable", func() bool { return k.last().Role == "primary" })
		r.db.set(r.db.die)
		eventually(t, "the keepers hear of it", func() bool { return k.last().Dead })
		answer, err := r.fence(2)
		ok(t, err)
		if !answer.Dead || answer.Alive || r.memory.Get().Role != rolestate.RoleNotPrimary {
			t.Errorf("%+v", answer)
		}
		k.set(func() { k.grants = []api.Grant{grant(stamp(2, api.StepFencing), 1, own, false)} })
		r.db.set(func() {
			r.db.dead, r.db.gone, r.db.state = false, make(chan struct{}), writable()
			delete(r.db.fail, "State")
			delete(r.db.fail, "SetReadOnly")
		})
		eventually(t, "it is read-only", r.db.readOnly)
		eventually(t, "it is an alarm", func() bool { return k.last().Alarm != "" && !k.last().Dead })
	})
}

// A replica that has skipped a transaction tells the failover so, though its dead primary cannot be asked.
func TestStoppedReplicaNamesItsGap(t *testing.T) {
	for applied, gap := range map[string]bool{"0-1-2": false, "0-1-5": true} {
		simnet.Bubble(t, func(t *testing.T) {
			s := replica()
			s.GTIDSlavePos = applied
			s.Replication.SQLRunning, s.Replication.SQLErrno = "No", 1950
			s.Replication.SQLError = "An attempt was made to binlog GTID 0-1-3 which would create an out-of-order sequence number"
			r := newLeased(t, s)
			_, err := r.server.Probe(t.Context())
			ok(t, err)
			stopped, err := r.give(stamp(2, api.StepFencing), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders"})
			ok(t, err)
			if strings.Contains(stopped.Unfit, "0-1-3 is missing here") != gap {
				t.Errorf("at %s it is unfit for %q", applied, stopped.Unfit)
			}
		})
	}
}

// TestFailoverOrders: the replica's part of a failover.
func TestFailoverOrders(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		stopped, err := r.give(stamp(2, api.StepFencing), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: primary}})
		ok(t, err)
		if stopped.Receiving || stopped.Received != "0-1-7" || stopped.Applied != "0-1-5" || stopped.Binlog == nil {
			t.Errorf("%+v", stopped)
		}
		// R19: neither the reconcile loop nor a restart starts it again.
		for _, s := range []uint8{api.StepFencing, api.StepCatchingUp} {
			ok(t, r.hear(grant(stamp(2, s), 1, primary, false)))
		}
		r = r.restart()
		ok(t, r.hear(grant(stamp(2, api.StepCatchingUp), 1, primary, false)))
		if n := r.db.called("Follow"); n != 0 || r.memory.Get().Stopped != 2 {
			t.Errorf("followed %d times, %+v", n, r.memory.Get())
		}
		resumed, err := r.give(stamp(2, api.StepRollingBack), api.ResumeDatasource, api.ResumeDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: primary}})
		ok(t, err)
		if !resumed.Receiving || r.memory.Get().Stopped != 0 {
			t.Errorf("%+v", resumed)
		}
		// The next one goes through.
		_, err = r.prepare(3)
		ok(t, err)
		_, err = r.give(stamp(3, api.StepFencing), api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: me(), TimeoutMS: 100})
		ok(t, err)
		_, err = r.promote(3)
		ok(t, err)
		if m := r.memory.Get(); m.Stopped != 0 || m.Role != rolestate.RolePrimary {
			t.Errorf("%+v", m)
		}
		_, err = r.give(stamp(4, api.StepFencing), api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: me(), TimeoutMS: 100})
		refused(t, err, api.NotPrepared)
	})
}

// TestKilledForAFailover: a fence that may kill does so when sessions wait for
// an acknowledgement (R22); a planned one never does.
func TestKilledForAFailover(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, kill := range []bool{false, true} {
			r := newLeased(t, writable())
			r.db.fail["Fence"] = errors.Join(mysql.ErrWaitingForAck)
			answer, err := r.give(stamp(2, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: me(), BoundMS: 100, Kill: kill})
			if !kill {
				refused(t, err, api.WaitingForAck)
				r.did("Fence")
				continue
			}
			ok(t, err)
			r.did("Fence", "Kill")
			if !answer.Dead {
				t.Errorf("%+v", answer)
			}
		}
		// Another is the primary: nothing will acknowledge what waits here.
		r := newLeased(t, fenced())
		r.db.fail["Follow"] = mysql.ErrWaitingForAck
		if err := r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)); err == nil {
			t.Error("no error")
		}
		r.did("Follow", "Kill")
		records := crashes.Dir(r.cfg.DataDir)
		recorded := records.Record(t.Context(), "", "SIGKILL")
		shown, unread := records.Show(t.Context())
		if err := errors.Join(recorded, unread); err != nil || !strings.Contains(shown.Crashes[0].Exit, "by zero: sessions wait") {
			t.Errorf("the server's end is %+v: %v", shown.Crashes, err)
		}
	})
}

// TestWritableByALeaseOnly: an order to promote is a hint.
func TestWritableByALeaseOnly(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		_, err := r.prepare(2)
		ok(t, err)
		_, err = r.give(stamp(2, api.StepPromoting), api.PromoteDatasource, api.PromoteDatasourceRequest{HostGroup: "orders", Primary: me()})
		refused(t, err, api.NotReady)
		if !r.db.readOnly() {
			t.Error("writable without a lease")
		}
		_, err = r.promote(2)
		ok(t, err)
	})
}

// TestNoGuardIsAnAlarm, and nothing else.
func TestNoGuardIsAnAlarm(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		errNoGuard := errors.New("no guard here")
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
		r := newRig(t, fenced(), func(c *Config) {
			c.Guard = func(*os.File) (*os.Process, error) { return nil, errNoGuard }
		})
		r.run(k)
		eventually(t, "the keepers hear of it", func() bool { return strings.Contains(k.last().Alarm, errNoGuard.Error()) })
		eventually(t, "the server is writable", func() bool { return !r.db.readOnly() })
		if v := r.View(); !v.Guard.On || v.Guard.Works {
			t.Errorf("the guard is %+v", v.Guard)
		}
	})
}

// A keeper withdraws a failover's fence once it has waited out the lease.
func TestWithdrawnFenceKillsNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, fenced())
		r.db.hang["Fence"] = true
		ctx, withdraw := context.WithCancel(r.call)
		defer withdraw()
		ended := make(chan error, 1)
		go func() {
			body := api.FenceDatasourceRequest{HostGroup: "orders", Primary: me(), BoundMS: 1000, Kill: true}
			_, err := r.giveWithin(ctx, stamp(2, api.StepFencing), api.FenceDatasource, body)
			ended <- err
		}()
		eventually(t, "the fence runs", func() bool { return r.db.called("Fence") == 1 })
		withdraw()
		if err := <-ended; err == nil {
			t.Error("the server counts as fenced")
		}
		r.did("Fence")
		if r.lease.Holds() == nil {
			t.Error("the lease still allows a promotion")
		}
	})
}

// Without keepers the reconcile loop has no grant, so the lease's fence is the one that finds the server writable.
func TestFenceWarnsOfAWritableReplica(t *testing.T) {
	for named, warns := range map[string]bool{primary: true, own: false} {
		simnet.Run(t, named, func(t *testing.T) {
			var log strings.Builder
			r := newRig(t, replica(), func(c *Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log}) })
			r.amend(func(m *rolestate.Memory) { m.Primary = named })
			stop := r.runUntil(&keeper{down: true})
			defer stop()
			synctest.Wait()
			r.db.set(func() { r.db.state.ReadOnly = false })
			eventually(t, "the server is read-only again", r.db.readOnly)
			stop()
			if strings.Contains(log.String(), "not the primary, but writable") != warns {
				t.Errorf("want a warning: %v; the log has\n%s", warns, &log)
			}
		})
	}
}
