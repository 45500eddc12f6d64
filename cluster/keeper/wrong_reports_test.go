package keeper

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// An agent that says that its server is the primary, and is writable, is not believed: the record says who is.
func TestBadInputAgentThatLiesAboutItsRole(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		f.beating()
		f.agents[1].set(func(a *actor) {
			a.readOnly = false
			a.says = func(b *api.AgentHeartbeatRequest) { b.Role, b.ReadOnly, b.Dead = "primary", false, true }
		})
		var view api.ClusterViewAnswer
		eventually(t, "it is said", func() bool {
			f.must(api.ClusterView, struct{}{}, &view)
			return slices.ContainsFunc(view.Problems, func(p string) bool {
				return strings.Contains(p, db1) && strings.Contains(p, "is not the writable one, but not read-only")
			})
		})
		f.agents[1].set(func(a *actor) {
			for _, g := range a.told.Grants {
				if g.Primary.Address != db0 {
					t.Errorf("it was granted %+v", g)
				}
			}
		})
		if g := f.state().Group("orders"); g.Writable != 0 || g.Generation != 0 || len(f.state().Switches()) != 0 {
			t.Errorf("the group: %+v", g)
		}
	})
}

// Who claims to have received more than anybody is not chosen for it, and no other is: what a replica
// once had counts (R27). The refusal names the claim, and the operator who knows better has the last word.
func TestBadInputAgentThatLiesAboutItsPosition(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		f.beating()
		lie := func(b *api.AgentHeartbeatRequest) { b.Received, b.Applied = "0-1-999999", "0-1-999999" }
		f.agents[2].set(func(a *actor) { a.says = lie })
		f.agents[2].beat()
		f.kill()
		if s := f.opened(); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, db2+" had received up to 0-1-999999") {
			t.Errorf("it ended as %s with %d %s", s.State, s.Code, s.Error)
		}
		f.cooldown()
		var s api.Switch
		eventually(t, "a failover that may lose writes", func() bool {
			var started api.SwitchStarted
			request := api.SwitchStartRequest{HostGroup: "orders", ToIndex: api.AnyIndex, Reason: "it lies", Kind: api.KindFailover, Policy: api.PolicyAvailable}
			if sendBy(t, f.op.NewSession().Do, api.SwitchStart, nil, request, &started) != nil {
				return false // the detector's own is open
			}
			s = f.ended(started.ID)
			return true
		})
		wantStates(t, s, wayDone...)
		if slices.ContainsFunc(s.Replicas, func(r api.SwitchReplica) bool { return strings.Contains(r.Received, "999999") }) {
			t.Errorf("the record believes what a heartbeat claimed: %+v", s.Replicas)
		}
	})
}

// Wall clocks decide nothing: leases run on another clock. A leader whose clock jumps back does not make the cooldown longer than it is.
func TestBadInputClockJumps(t *testing.T) {
	t.Parallel()
	for name, jump := range map[string]time.Duration{"a day ahead": 24 * time.Hour, "a day back": -24 * time.Hour} {
		simnet.Run(t, name, func(t *testing.T) {
			f := world(t, 1, plainDocument, tuning{})
			wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
			f.clock.advance(jump)
			f.cooldown()
			wantStates(t, f.ended(f.startSwitch(0)), wayDone...)
			if g := f.state().Group("orders"); g.Writable != 0 || !g.Open() {
				t.Errorf("the group: %+v", g)
			}
		})
	}
}
