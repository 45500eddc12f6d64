package fleet

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A proxy without a lease is given one when the primary is writable, or nobody can say.
func TestProxyAwaitsWritable(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		says := func(status int, readOnly bool) {
			beat := api.AgentHeartbeatRequest{ReadOnly: readOnly}
			beat.MySQL.Status = status
			r.must(r.agent(db0, beat))
		}
		leaseless := api.ProxyHeartbeatRequest{Status: api.StatusUp, Leaseless: []string{"orders"}}
		opens := func(what string, beat api.ProxyHeartbeatRequest, want bool) {
			t.Helper()
			key := granted{proxyHolder("shop", "p1"), "orders"}
			delete(r.Leases.last, key)
			answer := r.must(r.proxy("p1", beat))
			if _, noted := r.Leases.last[key]; answer.Grants[0].Open != want || noted != want {
				t.Errorf("%s: open: %v, counts as a lease: %v, want %v", what, answer.Grants[0].Open, noted, want)
			}
			if soon := answer.IntervalMS <= timing.HeartbeatInterval.Milliseconds()/8; soon == want {
				t.Errorf("%s: it asks again after %d ms", what, answer.IntervalMS)
			}
		}
		says(1, true)
		opens("read-only", leaseless, false)
		opens("read-only, and it has a lease", up, true)
		says(1, false)
		opens("writable", leaseless, true)
		says(0, true)
		opens("its agent cannot ask it", leaseless, true)

		r.BeginTerm()
		opens("not heard in this term", leaseless, false)
		opens("not heard in this term, and it has a lease", up, true)
		r.silence(2 * timing.Lease)
		opens("silent for long", leaseless, true)
		says(1, true)
		opens("heard again", leaseless, false)
	})
}

func TestNoDrainWithoutASwitch(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		state := newRig(t).store.State()
		g := *state.Group("orders")
		for _, step := range []uint8{fsm.StepRequested, fsm.StepStopping, fsm.StepFencing, fsm.StepCatchingUp, fsm.StepPromoting, fsm.StepRollingBack, fsm.StepIdle} {
			g.Step = step
			if draining(state, &g) {
				t.Errorf("without a switch, in step %d", step)
			}
		}
	})
}

func TestGrantTellsOfOtherProxiesReplays(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.must(r.proxy("p2", api.ProxyHeartbeatRequest{Status: api.StatusReady}))
		told := func(id string, replaying ...string) bool {
			return r.must(r.proxy(id, api.ProxyHeartbeatRequest{Status: api.StatusUp, KnowsReplay: true, Replaying: replaying})).Grants[0].OthersReplay
		}
		if told("p1", "orders") || !told("p2") {
			t.Error("only p2 must wait for p1")
		}
		if told("p1", "another") || told("p2") {
			t.Error("a proxy waits although p1 has finished")
		}
	})
}

func TestWaitingClientsHurryTheAnswer(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.must(r.proxy("p1", up))
		for _, wait := range []bool{false, true} {
			began := time.Now()
			r.must(r.proxy("p1", api.ProxyHeartbeatRequest{Status: api.StatusUp, ClientsWait: wait}))
			if took := time.Since(began); (took == 0) != wait {
				t.Errorf("clients wait: %v, and the answer took %v", wait, took)
			}
		}
	})
}
