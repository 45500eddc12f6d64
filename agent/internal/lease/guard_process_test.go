package lease

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// TestGuardKnowsTheLease before the server is made writable by it, and for as long as that may
// be writable.
func TestGuardKnowsTheLease(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		l := open(t, config(t), rolestate.Memory{})
		wantFence := func(what string, want clock.Instant) { // 0: the guard does not fence
			t.Helper()
			if fence, _ := l.post.Armed(); fence != want {
				t.Errorf("%s: the guard fences at %v, want %v", what, fence, want)
			}
		}
		times := clock.For(clock.Longest)
		l.BeginFence()() // it was seen to be read-only
		sent := clock.Now()
		l.Grant(sent, times, first)
		wantFence("a server that is read-only", 0)
		ok(t, l.Await(t.Context()))
		wantFence("a server that is being made writable", sent.Add(times.Lease-times.Fence))
		sent = sent.Add(times.Beat)
		l.Grant(sent, times, first)
		wantFence("the next lease", sent.Add(times.Lease-times.Fence))
		l.Revoke()
		wantFence("a role that was taken away", sent.Add(times.Lease-times.Fence))
		sent = sent.Add(times.Beat)
		if !l.Extend(l.Revocations(), sent.Add(times.Failsafe), times, first) {
			t.Fatal("failsafe does not hold")
		}
		wantFence("a failsafe lease", sent.Add(times.Lease-times.Fence))
		l.BeginFence()()
		wantFence("a fenced server", 0)
	})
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
		simnet.Run(t, test.name, func(t *testing.T) {
			l := open(t, config(t), rolestate.Memory{})
			l.Grant(clock.Now(), clock.For(clock.Longest), first)
			l.Suspect() // it is writable
			l.DismissGuard(rolestate.Memory{Address: own, ReplicaSet: test.set}, test.state)
			if fence, _ := l.post.Armed(); (fence != 0) != test.armed {
				t.Errorf("the guard fences at %v, want one: %v", fence, test.armed)
			}
		})
	}
}
