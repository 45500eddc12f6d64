package keeper

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// wipe makes an agent report a newly initialised server, and refuse the orders of a switch.
func (a *actor) wipe() {
	for _, order := range []string{api.PrepareDatasource, api.FenceDatasource, api.StopReceivingDatasource, api.FollowDatasource, api.RestoreDatasource} {
		a.on(order, refuses(api.ServerDead, "empty"))
	}
	a.on(api.StateFetch, says(api.AgentState{Alive: true, Empty: true, Unfit: "empty"}))
	a.set(func(a *actor) {
		a.readOnly, a.forgot, a.receiving, a.unfit, a.serverID = true, true, false, "empty", "new-"+a.id
		a.source, a.received, a.applied = "", "", ""
		a.says = func(b *api.AgentHeartbeatRequest) { b.Empty, b.Position, b.Tasks.Rebuild = true, "", "empty" }
	})
	a.beat()
}

func (f *rig) create(address string) error {
	return f.ask(api.ServerRepair, api.RepairRequest{ID: "1", Address: address, Kind: api.RepairCreate}, nil)
}

func (f *rig) advises(text string) {
	f.t.Helper()
	var view api.ClusterViewAnswer
	f.must(api.ClusterView, nil, &view)
	for _, found := range view.Findings {
		if found.Kind == "primary-empty" && strings.Contains(found.Remedy, text) {
			return
		}
	}
	f.t.Errorf("no remedy says %q: %+v", text, view.Findings)
}

func onBothFlavors(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	simnet.Run(t, "OnPositions", test)
	simnet.Run(t, "OnSets", test)
}

// R42: an empty primary is replaced like a lost host, although it answers the proxies' probes.
func TestEmptyPrimaryIsReplaced(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		for _, p := range f.proxies {
			p.on(api.ProxyVoteFetch, refuses(api.BadRequest, "no vote"))
		}
		f.must(api.BrakeSet, api.BrakeRequest{On: true, Reason: "look"}, nil)
		f.agents[0].wipe()
		if g := only(t, f.proxies[0].beat()); g.Open || !g.HoldReads || g.Primary.ServerID != "server-0" || only(t, f.agents[0].beat()).Open {
			t.Errorf("the empty primary serves: %+v", g)
		}
		wantCode(t, "create", f.create(db0), api.TaskRefused)
		f.must(api.BrakeSet, api.BrakeRequest{}, nil)
		id := f.opened().ID
		if s := f.state().Switch(id); s.State != fsm.StateDone || s.MayBeLost != "" || s.Fenced != api.LeaseOut {
			t.Errorf("%+v", s)
		}
		f.agents[0].beat()
		if f.state().Agent(db0).ServerID != "new-a0" || !strings.Contains(f.problems(), "takes no part until it is cloned") {
			t.Errorf("%+v: %s", f.state().Agent(db0), f.problems())
		}
	})
}

// Restarted MariaDB replicas do not connect to an empty primary, so their heartbeats have no Gtid_IO_Pos.
func TestEmptyPrimaryBesideRestartedReplicas(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					b.Received, b.Applied, b.Source, b.Receiving = "", "0-1-90", db0, false
				}
			})
			a.beat()
		}
		f.agents[0].wipe()
		if s := f.opened(); s.State != fsm.StateDone || s.MayBeLost != "" {
			t.Errorf("%+v", s)
		}
	})
}

// R42: without its primary, an empty member stays recorded and refuses a lossless failover.
func TestEmptyReplicaDoesNotVouch(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		f.beating()
		f.agents[0].wipe()
		f.agents[1].wipe()
		<-time.After(5 * time.Second)
		if s := f.ended(f.failOver(2, "")); s.Code != api.MayLoseWrites || f.state().Group("orders").Replica(db1) != fsm.ReplicaLeaving {
			t.Errorf("%s: %s, with %v", s.State, s.Error, f.state().Group("orders").Recorded)
		}
		f.advises("--policy available")
		f.agents[2].wipe()
		f.advises("Every server is empty")
		wantCode(t, "create", f.create(db0), api.TaskRefused)
	})
}

// R42: an empty member leaves without waiting for another, and a failover still needs what it may have acknowledged.
func TestEmptyReplicaLeavesAMark(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		f.beating()
		f.agents[0].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Position = "0-1-100" } })
		f.agents[1].wipe()
		f.replicaIs(db1, "")
		f.kill()
		if s := f.ended(f.failOver(2, "")); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, "100") {
			t.Errorf("%s: %s", s.State, s.Error)
		}
	})
}

// R42: only an open primary can fill its replicas, so it does not wait for them if its binary log is synced.
func TestRestartBesideEmptyReplicas(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[1].wipe()
		f.agents[2].wipe()
		for _, synced := range []bool{false, true} {
			f.agents[0].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					b.Started, b.Restart = 5, &api.Restart{AtStart: "0-1-99", SyncBinlog: synced}
				}
			})
			if open := only(t, f.agents[0].beat()).Open; open != synced {
				t.Errorf("sync_binlog %v: open is %v", synced, open)
			}
		}
	})
}

// R42: a group is created once, and only if all its servers are known to be empty.
func TestGroupCreation(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f, content := newRig(t, 1, steady), autoDocument("")
		if onSets(t) {
			content += mysqlKey
		}
		first := f.agent("a0", db0, "server-0")
		first.wipe()
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: content}, nil)
		first.beat()
		f.advises("zeroctl repair create")
		wantCode(t, "beside unknown servers", f.create(db0), api.NotReady)
		for _, address := range []string{db1, db2} {
			// It does not replicate, because a recorded replica proves that the group has run.
			a := f.agent("a"+address[7:8], address, address, func(a *actor) { a.source, a.receiving = "", false })
			<-time.After(time.Second) // the reconcile loop sees the server with its data
			wantCode(t, "beside a server with data", f.create(db0), api.TaskRefused)
			a.wipe()
		}
		wantCode(t, "on a replica", f.create(db1), api.TaskRefused)
		first.on(api.RepairDatasource, func(_ context.Context, g given) (any, error) {
			opens, recorded := bodyOf[api.RepairRequest](t, g).Position != "", f.state().Group("orders").Reign != 0
			if opens != recorded || opens != (g.nth > 1) {
				t.Errorf("order %d opens: %v, recorded: %v", g.nth, opens, recorded)
			}
			if g.nth == 2 {
				return nil, api.Errorf(api.MySQLUnreachable, "it restarts")
			}
			return api.RepairAnswer{Position: "0-1-1"}, nil
		})
		wantCode(t, "interrupted, and repeated by the client", f.create(db0), api.OK)
		first.set(func(a *actor) { a.says = nil })
		if !only(t, first.beat()).Open || f.create(db0) != nil || len(f.tape.of(api.RepairDatasource)) != 3 {
			t.Errorf("after the creation:\n%s", f.tape.String())
		}
	})
}

func TestMembership(t *testing.T) {
	onBothFlavors(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		lacks := func(a *actor, change func(*actor), text string) {
			t.Helper()
			a.set(change)
			eventually(t, "the verdict is: "+text, func() bool {
				got := only(t, f.agents[1].beat()).Membership.Lacks
				return (got == "") == (text == "") && strings.Contains(got, text)
			})
		}
		lacks(f.agents[1], func(a *actor) { a.received = "0-1-98" }, "caught up")
		lacks(f.agents[1], func(a *actor) { a.received = "0-1-99" }, "settings")
		shows(f.agents[0], api.ClientView{Settings: map[string]string{"sql_mode": "", "lower_case_table_names": "0"}})
		for text, view := range map[string]api.ClientView{
			"binlog_ignore_db": {Filters: map[string]string{"binlog_ignore_db": "app"}}, "lower_case": {Settings: map[string]string{"lower_case_table_names": "1"}},
		} {
			shows(f.agents[1], view)
			lacks(f.agents[1], func(*actor) {}, text)
		}
		shows(f.agents[1], mode("ANSI"))
		lacks(f.agents[1], func(*actor) {}, "")
		refusedBy := func(servers ...string) func(*actor) {
			logins := &api.UserLogins{Users: 1, Refused: map[string]map[string]string{}}
			for _, address := range servers {
				logins.Refused[address] = map[string]string{"app": "ERROR 1045"}
			}
			return func(p *actor) { p.users = logins }
		}
		lacks(f.proxies[0], refusedBy(db1), "refuses a user of proxy p1")
		lacks(f.proxies[0], refusedBy(db0, db1), "")
		alsoSays := func(more func(*api.AgentHeartbeatRequest)) func(*actor) {
			return func(a *actor) {
				before := a.says
				a.says = func(b *api.AgentHeartbeatRequest) { before(b); more(b) }
			}
		}
		f.agents[1].set(alsoSays(func(b *api.AgentHeartbeatRequest) { b.Started, b.UptimeS = 1, 1 }))
		lacks(f.agents[0], alsoSays(func(b *api.AgentHeartbeatRequest) { b.NoFollow = map[string]string{db1: "refused"} }), "has just started")
		lacks(f.agents[1], alsoSays(func(b *api.AgentHeartbeatRequest) { b.UptimeS = 60 }), "")
		lacks(f.proxies[0], func(p *actor) { p.noLogin = map[string]string{db1: "no route"} }, "proxy p1")
		lacks(f.agents[1], func(a *actor) { a.forgot = true }, "caught up")
		lacks(f.agents[1], func(a *actor) { a.unfit = "errant" }, "no member")
	})
}
