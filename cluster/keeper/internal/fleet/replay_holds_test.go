package fleet

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// holdRig has proxies with a user that has replay. Like real ones, they report what their previous grant said.
type holdRig struct {
	*rig
	told map[string]api.Grant
}

func (r holdRig) beat(id string, replaying ...string) api.ReplayHold {
	last := r.told[id]
	r.told[id] = r.must(r.proxy(id, api.ProxyHeartbeatRequest{
		Status: api.StatusReady, ClientsWait: true, MayReplay: []string{"orders"}, Replaying: replaying,
		ReplayHolds: map[string]string{"orders": last.ReplayHold.ID}, Stamps: map[string]api.Stamp{"orders": last.Stamp},
	})).Grants[0]
	return r.told[id].ReplayHold
}

func (r holdRig) want(want string, hold api.ReplayHold) {
	r.t.Helper()
	got := "whole"
	if hold.ID == "" {
		got = "none"
	} else if hold.CoversMS == 0 {
		got = "partial"
	}
	if got != want {
		r.t.Errorf("the hold is %s, want %s: %+v", got, want, hold)
	}
}

// replacePrimary takes a switch to the state in which the proxies may write again.
func (r holdRig) replacePrimary(kind string) {
	for _, to := range []string{fsm.ReplicaJoining, fsm.ReplicaMember} {
		g := r.store.State().Group("orders")
		r.store.Must(&fsm.SetReplica{Group: g.Name, Address: db1, From: g.Replica(db1), To: to, Version: g.RecordVersion})
	}
	request := &fsm.RequestSwitch{Group: "orders", To: 1, Kind: kind, ByOperator: true}
	if kind == fsm.KindFailover {
		request.Policy = fsm.PolicyAvailable
	}
	r.store.Must(request)
	for _, next := range []string{fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp,
		fsm.StatePromoting, fsm.StateSwitching, fsm.StateRecovering} {
		s := r.store.State().Switch("orders-1")
		r.store.Must(&fsm.AdvanceSwitch{ID: s.ID, Generation: s.Generation, From: s.State, To: next})
	}
}

// failOver leaves p1 replaying on the new primary.
func (r holdRig) failOver() {
	r.beat("p1", "orders")
	r.replacePrimary(fsm.KindFailover)
	r.want("whole", r.beat("p2"))
	r.want("whole", r.beat("p1", "orders"))
}

func (r holdRig) restart(meanwhile func()) {
	if _, err := r.agent(db0, api.AgentHeartbeatRequest{Dead: true}); err != nil {
		r.t.Fatal(err)
	}
	r.beat("p1", "orders")
	r.beat("p1", "orders")
	meanwhile()
	r.must(r.agent(db0, api.AgentHeartbeatRequest{MySQL: api.MySQLStatus{Status: 1}, ReadOnly: true}))
}

func TestReplayHolds(t *testing.T) {
	for name, play := range map[string]func(holdRig){
		"it ends with the replays, and never returns": func(r holdRig) {
			r.failOver()
			r.want("whole", r.beat("p2"))
			r.want("none", r.beat("p1"))
			r.want("none", r.beat("p2", "orders"))
		},
		"the replaying proxy dies": func(r holdRig) {
			r.failOver()
			time.Sleep(longestHold - time.Second)
			if left := r.beat("p2").LeftMS; left < 1000 || left > 1100 {
				r.t.Errorf("%d ms are left", left)
			}
			time.Sleep(time.Second)
			r.want("none", r.beat("p2"))
		},
		"a proxy reports late": func(r holdRig) {
			r.replacePrimary(fsm.KindFailover)
			r.beat("p2")
			r.want("whole", r.beat("p2"))
			time.Sleep(reportGrace)
			r.want("none", r.beat("p2"))
			r.want("none", r.beat("p1", "orders"))
		},
		"a proxy starts": func(r holdRig) {
			r.failOver()
			r.want("whole", r.beat("p3"))
		},
		"an older proxy": func(r holdRig) {
			r.failOver()
			r.must(r.proxy("p2", up))
			r.want("partial", r.beat("p1", "orders"))
		},
		"a new leader": func(r holdRig) {
			r.failOver()
			r.BeginTerm()
			r.want("none", r.beat("p1", "orders"))
		},
		"a group without replay": func(r holdRig) {
			plain := api.ProxyHeartbeatRequest{Status: api.StatusUp, ReplayHolds: map[string]string{}, Stamps: map[string]api.Stamp{"orders": {}}}
			r.must(r.proxy("p1", plain))
			r.must(r.proxy("p2", plain))
			r.replacePrimary(fsm.KindFailover)
			r.want("none", r.must(r.proxy("p1", plain)).Grants[0].ReplayHold)
		},
		"a switchover": func(r holdRig) {
			r.replacePrimary(fsm.KindPlanned)
			r.want("none", r.beat("p1"))
		},
		"a loss on a primary that goes on": func(r holdRig) {
			r.want("none", r.beat("p1", "orders"))
			time.Sleep(5 * time.Second)
			r.must(r.agent(db0, api.AgentHeartbeatRequest{MySQL: api.MySQLStatus{Status: 1}}))
			r.failOver()
			if covers := r.beat("p1", "orders").CoversMS; covers >= 5000 {
				r.t.Errorf("the hold covers %d ms", covers)
			}
		},
		"a restart": func(r holdRig) {
			r.restart(func() {
				time.Sleep(2 * longestHold)
				r.beat("p2")
				r.beat("p2")
			})
			r.want("whole", r.beat("p1", "orders"))
			time.Sleep(longestHold)
			r.want("none", r.beat("p1", "orders"))
		},
		"a restart before a proxy has confirmed the hold": func(r holdRig) {
			r.restart(func() { r.beat("p2") })
			r.want("partial", r.beat("p1", "orders"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				r := holdRig{newRig(t), map[string]api.Grant{}}
				r.beat("p1")
				r.beat("p2")
				play(r)
			})
		})
	}
}
