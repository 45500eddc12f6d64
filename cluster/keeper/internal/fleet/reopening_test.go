package fleet

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func writablePrimary() api.AgentHeartbeatRequest {
	return api.AgentHeartbeatRequest{KnowsFencing: true, MySQL: api.MySQLStatus{Status: 1}, SemiSync: api.SemiSync{Managed: true, Known: true, Source: true}}
}

func TestReopeningAfterAGap(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		opens := func(what string, probe api.Probe, want bool) {
			t.Helper()
			probe.Address = db0
			beat := api.ProxyHeartbeatRequest{Status: api.StatusUp, Leaseless: []string{"orders"}, Probes: map[string]api.Probe{"orders": probe}}
			if open := r.must(r.proxy("p1", beat)).Grants[0].Open; open != want {
				t.Errorf("%s: open is %v", what, open)
			}
		}
		var sound api.Probe
		r.must(r.agent(db0, writablePrimary()))
		time.Sleep(2 * timing.Lease)
		opens("the proxy is back before the agent", sound, false)
		r.must(r.agent(db0, writablePrimary()))
		opens("a heartbeat that may be from before the gap", sound, false)
		fencing := writablePrimary()
		fencing.Fencing = true
		r.must(r.agent(db0, fencing))
		r.Presence.Confirm(db0, 0, 0)
		opens("read_only=1 still waits", sound, false)
		r.must(r.agent(db0, writablePrimary()))
		opens("writable, before the next probe", api.Probe{Failures: 3}, true)

		r.must(r.agent(db0, api.AgentHeartbeatRequest{KnowsFencing: true}))
		opens("the server is starting", api.Probe{Failures: 3}, false)
		opens("it has started", api.Probe{ReadOnly: true}, false)
		opens("only its agent cannot log in", sound, true)

		time.Sleep(2 * timing.Lease)
		for range 2 {
			opens("the agent may yet return", sound, false)
			time.Sleep(timing.Lease / 2)
		}
		opens("the agent stays away from a read-only server", api.Probe{ReadOnly: true}, false)
		opens("the agent stays away from a writable server", sound, true)
	})
}

func TestWritesPauseOnlyWhereTheyCostNoKill(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for name, change := range map[string]func(*fsm.HostGroup, *api.AgentHeartbeatRequest){
			"lossless":      func(*fsm.HostGroup, *api.AgentHeartbeatRequest) {},
			"available":     func(g *fsm.HostGroup, _ *api.AgentHeartbeatRequest) { g.Settings.Policy = fsm.PolicyAvailable },
			"one server":    func(g *fsm.HostGroup, _ *api.AgentHeartbeatRequest) { g.Datasources = g.Datasources[:1] },
			"semi-sync off": func(_ *fsm.HostGroup, b *api.AgentHeartbeatRequest) { b.SemiSync.Source = false },
			"older agent":   func(_ *fsm.HostGroup, b *api.AgentHeartbeatRequest) { b.KnowsFencing = false },
		} {
			g, beat := *r.store.State().Group("orders"), writablePrimary()
			change(&g, &beat)
			r.must(r.agent(db0, beat))
			if milliseconds, writes := r.server.pause(&g); milliseconds <= 0 || writes != (name == "lossless") {
				t.Errorf("%s: %d ms, with writes: %v", name, milliseconds, writes)
			}
		}
	})
}
