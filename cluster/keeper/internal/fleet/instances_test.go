package fleet

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// process sends a heartbeat of one process of p1.
func (r *rig) process(incarnation string, beside bool) (api.HeartbeatAnswer, error) {
	return r.numbered(incarnation, beside, 0)
}

func (r *rig) numbered(incarnation string, beside bool, seq uint64) (api.HeartbeatAnswer, error) {
	who := wire.Principal{Role: api.RoleProxy, ID: "p1", Hello: api.HelloRequest{Cluster: "shop", Address: "p1:3307", Incarnation: incarnation}}
	beat := api.ProxyHeartbeatRequest{Status: api.StatusUp, Beside: beside, Seq: seq}
	return r.server.ProxyHeartbeat(r.t.Context(), &rpc.Request[api.ProxyHeartbeatRequest]{Caller: who, Raw: &wire.Request{}, Body: beat})
}

func (r *rig) named(want string) {
	r.t.Helper()
	if row := r.store.State().Proxy("shop", "p1"); row.Incarnation != want || row.Status != fsm.StatusUp {
		r.t.Fatalf("the name's row is %+v, want %s", row, want)
	}
}

func TestNamePassesOnlyWhenThePredecessorIsListed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for _, beside := range []bool{true, false} {
			if a := r.must(r.process("next", beside)); !a.Instance || !a.Grants[0].Open || a.LeaseMS == 0 {
				t.Fatalf("the successor is answered %+v", a)
			}
			r.named("p1-1")
		}
		if old := (&fsm.Proxy{Cluster: "shop", ID: fsm.InstanceID("p1", "p1-1")}); !r.Leases.granted(old, "orders") {
			t.Error("the instance lacks the lease that its process got under the name")
		}
		r.must(r.process("p1-1", true))
		if a := r.must(r.process("next", false)); a.Instance || !a.Grants[0].Open {
			t.Errorf("the successor is answered %+v", a)
		}
		if a := r.must(r.process("p1-1", false)); !a.Instance || !a.Grants[0].Open { // a heartbeat that was delayed
			t.Errorf("the predecessor is answered %+v", a)
		}
		r.named("next")
		state := r.store.State()
		if stopped, voting := len(r.Voters.Active(state, "shop")), len(r.Voters.Named(state, "shop")); stopped != 3 || voting != 2 {
			t.Errorf("a switch stops %d processes, and %d vote", stopped, voting)
		}
	})
}

func TestLateHeartbeatKeepsThePredecessorListed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.must(r.numbered("p1-1", true, 8))
		r.must(r.numbered("p1-1", false, 7))
		if _, instance := rowsOf(r.store.State(), "shop", "p1", "p1-1"); instance == nil {
			t.Error("the predecessor has a lease and no instance")
		}
	})
}

func (l *Leases) granted(p *fsm.Proxy, group string) bool {
	_, found := l.last[granted{proxyHolder(p.Cluster, p.ID), group}]
	return found
}

func TestDeadProcessesOfAReloadAreOutwaited(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.must(r.process("dead", true))
		r.must(r.process("next", true))
		if list := r.Voters.expired(r.store.State()); len(list) != 0 {
			t.Errorf("with live leases: %+v", list)
		}
		r.silence(2 * time.Minute)
		r.must(r.process("next", false))
		r.named("next")
		list := r.Voters.expired(r.store.State())
		if len(list) != 1 || *list[0].command.(*fsm.RemoveProxy) != (fsm.RemoveProxy{Cluster: "shop", ID: "p1~dead", From: fsm.StatusUp}) {
			t.Errorf("after the leases: %+v", list)
		}
	})
}

func TestInstancesAreBounded(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for i := range maxInstances {
			r.must(r.process(string(rune('a'+i)), true))
		}
		_, err := r.process("one more", true)
		if code, _ := api.CodeOf(err); code != api.Conflict {
			t.Errorf("one more instance: %v", err)
		}
	})
}
