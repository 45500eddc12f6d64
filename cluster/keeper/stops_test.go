package keeper

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// alsoSays adds to what an agent's heartbeats say.
func (a *actor) alsoSays(more func(*heartbeat)) {
	a.set(func(a *actor) {
		usual := a.says
		a.says = func(b *heartbeat) {
			if usual != nil {
				usual(b)
			}
			more(b)
		}
	})
}

func runsTask(kind, id string) func(*heartbeat) {
	return func(b *heartbeat) {
		b.Tasks.Reports = append(b.Tasks.Reports, api.TaskReport{ID: id, Kind: kind, State: api.TaskRunning})
	}
}

// stopWorld has agents that take every order which stops a server.
func stopWorld(t *testing.T, alone bool) *rig {
	f := world(t, 1, autoDocument(fmt.Sprintf("  write_alone: %v\n", alone)), short)
	for _, a := range f.agents {
		a.alsoSays(func(b *heartbeat) {
			b.KnowsApart, b.Listen = true, "agent:1"
			b.Tasks = api.AgentTasks{CanClone: true, CanDonate: true, CanRestart: true, CanRepair: true}
		})
		a.on(api.CloneDatasource, says(nil))
		a.on(api.RestartDatasource, func(_ context.Context, g given) (any, error) {
			a.alsoSays(runsTask(api.TaskRestart, bodyOf[api.RestartDatasourceRequest](t, g).ID))
			return nil, nil
		})
	}
	beatOnce(f.agents)
	beatOnce(f.agents)
	f.beating()
	return f
}

// stopCommands are the requests that take a replica away. Each uses a connection of its own.
func stopCommands(t *testing.T) map[string]func(*rig, *actor) error {
	ask := func(f *rig, name string, body any) error {
		return send(f.t, f.client(api.HelloRequest{Role: api.RoleOperator, ID: "ann"}, nil), name, nil, body, nil)
	}
	all := map[string]func(*rig, *actor) error{
		"restart": func(f *rig, a *actor) error {
			return ask(f, api.RestartStart, api.RestartStartRequest{ID: a.id, Address: a.hello.Address})
		},
		"clone": func(f *rig, a *actor) error {
			return ask(f, api.CloneStart, api.CloneStartRequest{Address: a.hello.Address, Donor: db0, Force: true})
		},
		"agent's clone": func(f *rig, a *actor) error {
			return send(f.t, a.client, api.ClonePermit, nil, api.ClonePermitRequest{ID: a.id, Donor: db0}, nil)
		},
		"maintenance": func(f *rig, a *actor) error {
			return ask(f, api.GroupHandsOff, api.GroupHandsOffRequest{HostGroup: "orders", Address: a.hello.Address, On: true, Reason: "a table"})
		},
	}
	if onSets(t) {
		all["repair"] = func(f *rig, a *actor) error {
			return ask(f, api.ServerRepair, api.RepairRequest{ID: a.id, Address: a.hello.Address, Kind: api.RepairUUID})
		}
	}
	return all
}

func TestEveryStopNamesTheSameCost(t *testing.T) {
	absences := map[string]func(*heartbeat){
		"down":     func(b *heartbeat) { b.Dead, b.Receiving, b.MySQL.Status = true, false, 0 },
		"stopping": func(b *heartbeat) { b.Stopping = "2" },
		"cloned":   runsTask(api.TaskClone, "c"),
	}
	for alone, follows := range map[bool]string{false: "writes wait", true: "writes are on the primary alone"} {
		cost := "only " + db1 + " acknowledges commits, so " + follows + " while it is away"
		for absence, says := range absences {
			scene := func(name string, ask func(*testing.T, *rig)) {
				simnet.Run(t, fmt.Sprintf("%s, %s, write_alone %v", name, absence, alone), func(t *testing.T) {
					f := stopWorld(t, alone)
					f.agents[2].alsoSays(says)
					f.agents[2].beat()
					ask(t, f)
				})
			}
			for name, command := range stopCommands(t) {
				scene(name, func(t *testing.T, f *rig) {
					accepted := alone && absence == "down" && name != "restart" && name != "maintenance"
					if err := command(f, f.agents[1]); accepted != (err == nil) || err != nil && !strings.Contains(err.Error(), cost) {
						t.Errorf("got %v; want it accepted: %v, or else %q", err, accepted, cost)
					}
				})
			}
			scene("plan, status and reboot", func(t *testing.T, f *rig) {
				var plan api.RestartPlanAnswer // a change of address prints its StopCost
				f.must(api.RestartPlan, api.RestartPlanRequest{HostGroup: "orders"}, &plan)
				if s := plan.Servers[1]; s.Last != cost || s.StopCost != cost {
					t.Errorf("the plan has %+v", s)
				}
				var view api.ClusterViewAnswer
				f.must(api.ClusterView, struct{}{}, &view)
				if losses := view.Groups[0].SingleLosses; slices.ContainsFunc(losses, func(l api.SingleLoss) bool { return l.Name == db1 }) == alone {
					t.Errorf("status has the single losses %+v", losses)
				}
				f.agents[1].announcesStop("1")
				f.hears(f.agents[1], true, cost)
			})
		}
	}
}

func TestTwoCommandsNeverTakeBothReplicas(t *testing.T) {
	for _, alone := range []bool{false, true} {
		for one, first := range stopCommands(t) {
			for other, second := range stopCommands(t) {
				if one > other {
					continue
				}
				simnet.Run(t, fmt.Sprintf("%s and %s, write_alone %v", one, other, alone), func(t *testing.T) {
					f := stopWorld(t, alone)
					var errs [2]error
					var both sync.WaitGroup
					both.Go(func() { errs[0] = first(f, f.agents[1]) })
					both.Go(func() { errs[1] = second(f, f.agents[2]) })
					both.Wait()
					if (errs[0] == nil) == (errs[1] == nil) {
						t.Errorf("want one refusal: %v", errs)
					}
				})
			}
		}
	}
}

func TestAnUnusedPermitExpires(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f, permit := stopWorld(t, false), stopCommands(t)["agent's clone"]
		wantCode(t, "the first permit", permit(f, f.agents[1]), api.OK)
		wantCode(t, "another at once", permit(f, f.agents[2]), api.TaskInProgress)
		<-time.After(3 * time.Second)
		wantCode(t, "another later", permit(f, f.agents[2]), api.OK)
	})
}

func (a *actor) awaitsTurn() {
	a.set(func(a *actor) { a.says = func(b *heartbeat) { b.AwaitsTurn = "turn" } })
	a.beat()
}

// keepsWaiting checks for some seconds that the agents get no turn.
func (f *rig) keepsWaiting(agents ...*actor) {
	f.t.Helper()
	for range 5 {
		<-time.After(time.Second)
		for _, a := range agents {
			if v := only(f.t, a.beat()).Stop; v == nil || v.Ready {
				f.t.Fatalf("%s hears %+v", a.id, v)
			}
		}
	}
}

func TestStopsTakeTurns(t *testing.T) {
	for _, alone := range []bool{false, true} {
		simnet.Bubble(t, func(t *testing.T) {
			f := stopWorld(t, alone)
			order := []*actor{f.agents[2], f.agents[1], f.agents[0]}
			order[0].awaitsTurn()
			f.hears(order[0], true, "its turn")
			order[2].awaitsTurn()
			order[1].awaitsTurn()
			for i, a := range order {
				f.hears(a, true, "its turn")
				a.announcesStop("stop")
				f.hears(a, true, "outside the semi-sync set")
				a.set(func(a *actor) { a.dead = true })
				f.keepsWaiting(order[i+1:]...)
				a.set(func(a *actor) { a.dead, a.receiving, a.says = false, false, nil })
				f.keepsWaiting(order[i+1:]...)
				a.set(func(a *actor) { a.receiving = true })
			}
			if g := f.state().Group("orders"); g.Generation != 1 || g.Degraded.On() {
				t.Errorf("%d switches, degraded: %+v", g.Generation, g.Degraded)
			}
		})
	}
}

func TestATurnExpires(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := stopWorld(t, false)
		f.agents[2].announcesStop("2")
		f.agents[1].awaitsTurn()
		f.keepsWaiting(f.agents[1])
		f.replicaIs(db1, fsm.ReplicaMember)
		<-time.After(time.Minute)
		f.hears(f.agents[1], true, "its turn")
	})
}

func TestNeitherLagNorACrashTakesATurn(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := stopWorld(t, false)
		f.agents[1].alsoSays(func(b *heartbeat) { b.LagMS, b.LastLagMS = 600_000, 600_000 })
		<-time.After(time.Second)
		f.agents[2].set(func(a *actor) { a.dead = true })
		<-time.After(time.Second)
		f.agents[0].awaitsTurn()
		if v := only(t, f.agents[0].beat()).Stop; v == nil || !v.Ready {
			t.Errorf("the primary hears %+v", v)
		}
	})
}

func TestStopsOnSets(t *testing.T) {
	if testing.Short() {
		t.Skip("repeats three long tests in a MySQL group: runs without -short")
	}
	t.Run("cost", TestEveryStopNamesTheSameCost)
	t.Run("two commands", TestTwoCommandsNeverTakeBothReplicas)
	t.Run("turns", TestStopsTakeTurns)
}
