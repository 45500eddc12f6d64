package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// Where each process has a new name, nobody unregisters them.
func TestMissingProxiesAreBounded(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for i := range maxMissing + 3 {
			r.store.Must(&fsm.RegisterProxy{Cluster: "shop", ID: fmt.Sprintf("c%d", i), Address: "x:1"})
		}
		r.silence(2 * time.Hour)
		if list := r.Voters.forgotten(r.store.State()); len(list) != 3 || list[0].ID != "c0" {
			t.Errorf("too many are %+v", list)
		}
	})
}

// Whom this leader did not hear yet counts as heard when its term began.
func TestNewTermExpiresNobodyEarly(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.BeginTerm()
		if got := r.Voters.expired(r.store.State()); len(got) != 0 {
			t.Errorf("expired at once: %v", got)
		}
		r.silence(61 * time.Minute)
		r.must(r.proxy("p1", up))
		if got := r.Voters.expired(r.store.State()); len(got) != 4 { // p2 and three agents
			t.Errorf("expired after an hour: %v", got)
		}
	})
}

// A heartbeat that comes in after somebody was found silent, and before that is recorded, is not lost: its sender is up when it
// has the answer.
func TestBeatBesideAnExpiry(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.silence(61 * time.Minute)
		silent := r.Voters.expired(r.store.State())
		r.must(r.proxy("p1", up))
		r.must(r.agent(db0, api.AgentHeartbeatRequest{}))
		for _, e := range silent {
			r.Voters.expire(t.Context(), envtest.Term, e)
		}
		r.must(r.agent(db1, api.AgentHeartbeatRequest{})) // it was recorded as lost
		state := r.store.State()
		if p, a, b := state.Proxy("shop", "p1"), state.Agent(db0), state.Agent(db1); p.Status != fsm.StatusUp || a.Status != fsm.StatusUp || b.Status != fsm.StatusUp {
			t.Errorf("the proxy that was heard is %s, the agents are %s and %s", p.Status, a.Status, b.Status)
		}
		if s := state.Agent(db2).Status; s != fsm.StatusLost {
			t.Errorf("an agent that was not heard is %s", s)
		}
	})
}
