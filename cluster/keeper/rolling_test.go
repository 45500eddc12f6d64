package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// restartable is a world whose agents restart their servers. A restart lasts until the test ends it.
type restartable struct {
	*rewindable
	servers map[string]*restarted
}

// restarted is guarded by its actor's mutex.
type restarted struct {
	*actor
	started int64
	reports []api.TaskReport
	behind  bool
}

var ofOrders = api.WorkRef{HostGroup: "orders"}

func newRestartable(t *testing.T) *restartable { return newTunedRestartable(t, tuning{}) }

func newTunedRestartable(t *testing.T, tune tuning) *restartable {
	w := &restartable{&rewindable{rig: world(t, 1, plainDocument, tune)}, map[string]*restarted{}}
	w.settled()
	for _, a := range w.agents {
		s := &restarted{actor: a, started: 1000}
		w.servers[a.hello.Address] = s
		a.on(api.RestartDatasource, func(_ context.Context, g given) (any, error) {
			id := bodyOf[api.RestartDatasourceRequest](t, g).ID
			a.set(func(*actor) {
				s.reports = []api.TaskReport{{ID: id, Kind: api.TaskRestart, State: api.TaskRunning, Phase: "restarting"}}
			})
			return nil, nil
		})
		a.set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Started, b.KnowsApart, b.Tasks = s.started, true, api.AgentTasks{CanRestart: true, Reports: s.reports}
				b.Applied = "0-1-99"
				for _, g := range a.told.Grants {
					if g.Primary.Address != b.Address {
						b.Source, b.Receiving = g.Primary.Address, true
					}
				}
				if s.behind {
					b.LagMS = -1
				}
			}
		})
	}
	w.beatAll()
	w.must(api.GroupRestart, api.GroupRestartRequest{HostGroup: "orders", Reason: "test", WaitMS: time.Minute.Milliseconds()}, nil)
	return w
}

func (w *restartable) await(what string, cond func(api.RollingRestart) bool) (r api.RollingRestart) {
	w.t.Helper()
	defer func() {
		if w.t.Failed() {
			w.t.Logf("%+v", r)
		}
	}()
	w.until(what, func(*fsm.HostGroup) bool {
		var list api.WorkListAnswer
		if w.ask(api.WorkList, struct{}{}, &list) != nil {
			return false
		}
		r = list.Restarts[0]
		return cond(r)
	})
	return r
}

func (w *restartable) waitsFor(text string) {
	w.t.Helper()
	w.await(text, func(r api.RollingRestart) bool { return strings.Contains(r.Waits, text) })
}

// finish ends a server's restart. Without a state the agent has restarted too, and has forgotten the order.
func (w *restartable) finish(address, state string) {
	w.t.Helper()
	w.waitsFor(address + " is still restarting")
	s := w.servers[address]
	s.set(func(*actor) {
		s.started += 100
		s.reports = []api.TaskReport{{ID: s.reports[0].ID, Kind: api.TaskRestart, State: state}}
		if state == "" {
			s.reports = nil
		}
	})
}

func (w *restartable) wantEnd(state string, ordered ...string) api.RollingRestart {
	w.t.Helper()
	r := w.await("the end", func(r api.RollingRestart) bool { return r.State != api.TaskRunning })
	w.beatAll()
	time.Sleep(3 * time.Second) // no further order follows
	for i, address := range ordered {
		ordered[i] = w.servers[address].id
	}
	var got []string
	for _, order := range w.tape.of(api.RestartDatasource) {
		got = append(got, order.to)
	}
	if r.State != state || !slices.Equal(got, ordered) {
		w.t.Errorf("ended as %s after orders to %v, want %s after %v", r.State, got, state, ordered)
	}
	return r
}

func TestRollingRestartSurvivesNewLeaders(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		w := newRestartable(t)
		entered, release := w.proxies[0].block(api.SwitchProxyDatasource)
		w.changeLeader()
		for _, address := range []string{db1, db2, db0} {
			if address == db0 {
				w.until("the switch has committed", func(g *fsm.HostGroup) bool { return g.Writable != 0 })
				<-entered
				w.changeLeader()
				release()
			}
			s := w.servers[address]
			w.waitsFor(address + " is still restarting")
			w.changeLeader()
			s.set(func(*actor) { s.behind = true })
			w.finish(address, map[string]string{db1: api.TaskDone, db0: api.TaskDone}[address])
			w.waitsFor(address + " does not replicate")
			w.changeLeader()
			s.set(func(*actor) { s.behind = false })
		}
		r := w.wantEnd(api.TaskDone, db1, db2, db0)
		if switches := w.state().Switches(); len(r.Restarted) != 3 || len(switches) != 1 || switches[0].ID != r.Switch {
			t.Errorf("%+v after %d switches", r, len(switches))
		}
		w.event("GroupRestartEnd", api.TaskDone)
	})
}

func TestRollingRestartStops(t *testing.T) {
	for name, play := range map[string]func(*restartable){
		"at a failure": func(w *restartable) {
			w.finish(db1, api.TaskFailed)
			w.wantEnd(api.TaskFailed, db1)
		},
		"when it is cancelled": func(w *restartable) {
			w.finish(db1, api.TaskDone)
			w.must(api.GroupRestartCancel, ofOrders, nil)
			w.wantEnd(api.TaskCancelled, db1)
		},
		"at its limit": func(w *restartable) {
			w.waitsFor(db1 + " is still restarting")
			for range 6 {
				time.Sleep(10 * time.Second)
				w.beatAll()
			}
			w.wantEnd(api.TaskFailed, db1)
		},
		"if the keepers were away for long": func(w *restartable) {
			w.finish(db1, api.TaskDone)
			w.clock.advance(2 * time.Hour)
			w.changeLeader()
			w.wantEnd(api.TaskFailed, db1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) { play(newRestartable(t)) })
		})
	}
}

func TestRollingRestartNamesAnAbsentHostAndTheWayOn(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		w := newTunedRestartable(t, tuning{config: func(c *Config) { c.Lease = 2 * time.Second }})
		w.finish(db1, api.TaskDone)
		w.waitsFor(db2 + " is still restarting")
		w.absent = w.servers[db2].actor
		w.waitsFor("zeroctl server remove " + db2)
		w.absent = nil
		w.finish(db2, api.TaskDone)
		w.finish(db0, api.TaskDone)
		w.wantEnd(api.TaskDone, db1, db2, db0)
	})
}

func TestRollingRestartSkipsAServerThatHasStartedSince(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		w := newRestartable(t)
		s := w.servers[db2]
		s.set(func(*actor) { s.started += 50 })
		w.finish(db1, api.TaskDone)
		w.finish(db0, api.TaskDone)
		w.wantEnd(api.TaskDone, db1, db0)
	})
}

func TestMessagesAreEvents(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		f.settled()
		k := f.leader().keeper.Load()
		_, err := k.env.Store.ProposeInTerm(t.Context(), k.term.current(), fsm.Header{}, &fsm.RecordIncident{
			Incident: fsm.Incident{ID: "i1", Group: "orders"}, To: []string{"prod/ops"},
			Content: []byte(`{"event":"began","urgent":true,"title":"no writes","happened":["a line of the error log"]}`),
		})
		if err != nil {
			t.Fatal(err)
		}
		if e := f.event("Message", fsm.EventOK); e.Detail != "URGENT: no writes" || e.Subject != "hostGroup=orders to=prod/ops incident=i1" {
			t.Errorf("%+v", e)
		}
	})
}
