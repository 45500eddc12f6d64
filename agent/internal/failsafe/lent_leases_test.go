package failsafe

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// TestLends (R18e).
func TestLends(t *testing.T) {
	now := stamp(1, api.StepIdle)
	for _, test := range []struct {
		name   string
		before func(r *rig)
		stamp  api.Stamp
		group  string
		code   api.Code
	}{
		{"from a failsafe lease", nil, now, "orders", api.OK},
		{"to one that saw less", nil, stamp(0, api.StepIdle), "orders", api.OK},
		{"to one that saw more", nil, stamp(2, api.StepRequested), "orders", api.StaleGeneration},
		{"another group", nil, now, "others", api.NoSuchGroup},
		{"from a keeper's lease", func(r *rig) { r.until = 0 }, now, "orders", api.NoFailsafe},
		{"nothing but what the fence needs is left", func(r *rig) { r.until = clock.Now().Add(longest.Fence) }, now, "orders", api.NoFailsafe},
		{"a keeper has answered", func(r *rig) { r.Answered(clock.Now(), api.HeartbeatAnswer{}) }, now, "orders", api.NoFailsafe},
		{"a switch was heard of", func(r *rig) { r.Learn("orders", stamp(2, api.StepStopping)) }, now, "orders", api.NoFailsafe},
		{"fenced", func(r *rig) { r.memory.Role = rolestate.RoleNotPrimary }, now, "orders", api.NoFailsafe},
		{"read-only", func(r *rig) { r.state.ReadOnly = true }, now, "orders", api.NoFailsafe},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newRig(t, own, primary, other)
			r.until = clock.Now().Add(clock.Longest / 2)
			if test.before != nil {
				test.before(r)
			}
			answer, err := r.Lend(api.BorrowLeaseRequest{HostGroup: test.group, Stamp: test.stamp})
			refused(t, err, test.code)
			if err != nil {
				return
			}
			most := longest.Lent(clock.Longest / 2).Milliseconds()
			if answer.LeaseMS <= 0 || answer.LeaseMS > most || answer.Grant.Stamp != now || !answer.Grant.Open || answer.Grant.Primary.Address != own {
				t.Errorf("%+v, at most %d ms", answer, most)
			}
			if r.quiet() == 0 {
				t.Error("what was lent is forgotten")
			}
		})
	}
}

// TestFrozenLender (R18e, time 3): whatever a lender that stands still has lent is over
// before the promises behind it are.
func TestFrozenLender(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		times, f := longest, newRig(t)
		sent := clock.Now()
		f.until = sent.Add(times.Failsafe)
		lent, err := f.lend("", api.Stamp{}, times)
		ok(t, err)
		asked := sent // the proxy sent its request before
		if end := asked.Add(lent); end > f.until.Add(-times.Fence) || f.until >= sent.Add(times.Promise) {
			t.Errorf("lent until %v, the failsafe lease ends at %v, the promises at %v at the earliest", end, f.until, sent.Add(times.Promise))
		}
	})
}
