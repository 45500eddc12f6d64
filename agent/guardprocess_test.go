package agent

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

var errNoGuard = errors.New("no guard here")

// guarded gives an agent what it shares with a guard, and no guard.
func guarded(c *Config) {
	c.Guard = func(*os.File) (*os.Process, error) { return nil, errNoGuard }
}

// wantFence checks by when the guard makes the server read-only; 0: it does not.
func (r *rig) wantFence(what string, want lease.Instant) {
	r.t.Helper()
	if fence, _ := r.post.Armed(); fence != want {
		r.t.Errorf("%s: the guard fences at %v, want %v", what, fence, want)
	}
}

// TestGuardKnowsTheLease before the server is made writable by it, and for as long as that may
// be writable.
func TestGuardKnowsTheLease(t *testing.T) {
	r := newRig(t, fenced(), guarded)
	times := lease.For(lease.Longest)
	r.lease.settle(r.lease.loosened) // it was seen to be read-only
	sent := lease.Now()
	r.lease.grant(sent, times, stamp(1, 0))
	r.wantFence("a server that is read-only", 0)
	ok(t, r.lease.Await(t.Context()))
	r.wantFence("a server that is being made writable", sent.Add(times.Lease-times.Fence))
	sent = sent.Add(times.Beat)
	r.lease.grant(sent, times, stamp(1, 0))
	r.wantFence("the next lease", sent.Add(times.Lease-times.Fence))
	r.lease.shut()
	r.wantFence("a role that was taken away", sent.Add(times.Lease-times.Fence))
	sent = sent.Add(times.Beat)
	if !r.lease.extend(r.lease.begun(), sent.Add(times.Failsafe), times, stamp(1, 0)) {
		t.Fatal("failsafe does not hold")
	}
	r.wantFence("a failsafe lease", sent.Add(times.Lease-times.Fence))
	r.lease.settle(r.lease.loosened)
	r.wantFence("a fenced server", 0)
}

// TestStoppedAgentAndItsGuard: an upgrade costs no write, except where commits wait for no replica.
func TestStoppedAgentAndItsGuard(t *testing.T) {
	waits := mysql.SemiSync{SourceActive: true}.SourceOn()
	for _, test := range []struct {
		name  string
		state mysql.SemiSync
		set   string
		armed bool
	}{
		{"commits wait for a replica", waits, own + "," + other, false},
		{"commits wait for none", mysql.SemiSync{}, own + "," + other, true},
		{"semi-sync turned itself off", mysql.SemiSync{}.SourceOn(), own + "," + other, true},
		{"semi-sync gives up soon", func() mysql.SemiSync { s := waits; s.TimeoutMS = 1000; return s }(), own + "," + other, true},
		{"nobody else can be the primary", mysql.SemiSync{}, own, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := newLeased(t, mysql.State{Reachable: true, Identity: "7", SemiSync: test.state}, guarded)
			_, err := r.ask(t.Context()) // it is writable
			ok(t, err)
			r.amend(func(m *memory.Memory) { m.Role, m.ReplicaSet = memory.RolePrimary, test.set })
			r.dismissGuard()
			if fence, _ := r.post.Armed(); (fence != 0) != test.armed {
				t.Errorf("the guard fences at %v, want one: %v", fence, test.armed)
			}
		})
	}
}

// TestNoGuardIsAnAlarm, and nothing else.
func TestNoGuardIsAnAlarm(t *testing.T) {
	k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
	r := newRig(t, fenced(), guarded)
	r.run(k)
	eventually(t, "the keepers hear of it", func() bool { return strings.Contains(k.last().Alarm, errNoGuard.Error()) })
	eventually(t, "the server is writable", func() bool { return !r.db.readOnly() })
	if v := r.View(); !v.Guard.On || v.Guard.Works {
		t.Errorf("the guard is %+v", v.Guard)
	}
}
