package keeper

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestScenariosOnSets runs MariaDB's scenarios in a MySQL group.
func TestScenariosOnSets(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*testing.T){
		"every replica": TestLosslessNeedsEveryReplica, "most advanced": TestFailoverChoosesTheMostAdvanced,
		"after a switch": TestFailoverAfterAPlannedSwitch, "catch-up": TestCandidateCatchesUp, "an applier": TestFailoverWaitsForAnApplier,
		"the primary returns": TestFailoverEndsWhenThePrimaryReturns, "errant leaves": TestErrantReplicaLeaves, "degrades": TestDegrades,
		"fenced primary": TestCatchUpBesideFencedPrimary, "a primary that lacks": TestFencedPrimaryLacksWhatAReplicaHas,
	} {
		t.Run(name, scenario)
	}
}

// R27: a session may claim a GTID and give it back. Only a smaller executed set means that the history was deleted.
func TestDeletedHistoryOnSets(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		reports := func(logged, executed string) {
			f.agents[0].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) { b.Position, b.Applied, b.UptimeS = logged, executed, 3600 }
			})
			f.agents[0].beat()
		}
		reports("0-1-201", "0-1-200")
		if had := f.leader().keeper.Load().replicas.PrimaryHad(f.state().Group("orders")); had.String() != uuid0+":1-200" {
			t.Errorf("the primary's mark is %v", had)
		}
		reports("0-1-3", "0-1-3")
		eventually(t, "a reign begins", func() bool {
			g := f.state().Group("orders")
			return len(g.Received) == 1 && g.Received[0].Position == uuid0+":1-3"
		})
	})
}

// unites makes a candidate keep its own set in a catch-up, as MySQL does.
func unites(a *actor) {
	a.on(api.CatchUpDatasource, func(ctx context.Context, g given) (any, error) {
		a.set(func(a *actor) {
			a.received = position.Join(a.received, bodyOf[api.CatchUpDatasourceRequest](a.f.t, g).GTID)
			a.applied = a.received
		})
		return a.usual(ctx, given{name: api.StateFetch, stamp: g.stamp})
	})
}

// R33: holes, errant transactions, purged logs and versions decide a failover.
func TestFailoverOnSets(t *testing.T) {
	t.Parallel()
	const all = uuid0 + ":1-99"
	for _, test := range []struct {
		name, one, two string // the sets of db1 and db2
		arrange        func(db1, db2 *actor)
		primary        string // empty: refused
		says           string
	}{
		{name: "neither covers the other", one: all + ":101", two: uuid0 + ":1-100", primary: db2, says: uuid0 + ":1-101"},
		{name: "a hole that nobody fills", one: uuid0 + ":1-50:52-99", two: uuid0 + ":1-50:52-120", says: uuid0 + ":51"},
		{name: "a source has purged what the other lacks", one: all + ":101", two: uuid0 + ":1-100", primary: db1,
			arrange: func(db1, _ *actor) { db1.purged = uuid0 + ":101" }},
		{name: "P2 an errant replica seems ahead", one: all + "," + uuid1 + ":1", two: all, primary: db2, says: "it is errant"},
		{name: "P2 only an errant replica has a write", one: uuid0 + ":1-100," + uuid1 + ":1", two: all, says: "it is errant"},
		{name: "P4 the leader has not seen an adoption", one: uuid0 + ":1-100," + uuid1 + ":1", two: all, primary: db1,
			arrange: func(db1, _ *actor) {
				db1.amend(api.StopReceivingDatasource, func(s *api.AgentState) { s.HighWater = uuid1 + ":1" })
			}},
		{name: "an unfit replica has phantoms", one: all + ",dddddddd-0000-0000-0000-000000000000:1", two: all, primary: db2,
			arrange: func(db1, _ *actor) {
				db1.amend(api.StopReceivingDatasource, func(s *api.AgentState) { s.Unfit = "it has phantoms" })
			}},
		{name: "a newer series", one: all, two: all, primary: db2, says: db2 + " could not follow it", arrange: func(db1, _ *actor) { db1.version = "9.1.0" }},
		{name: "MariaDB's position", one: all, two: "1-1-99", says: "GTIDs of different kinds"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.agents[0].set(func(a *actor) { a.dead = true })
				if test.arrange != nil {
					f.agents[1].set(func(one *actor) { f.agents[2].set(func(two *actor) { test.arrange(one, two) }) })
				}
				for i, set := range []string{test.one, test.two} {
					a := f.agents[i+1]
					a.set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.UptimeS = 9 } })
					unites(a)
					a.has(set)
				}
				s := f.ended(f.failOver(api.AnyIndex, ""))
				if record := fmt.Sprintf("%+v", s); !strings.Contains(record, test.says) || s.MayBeLost != "" {
					t.Errorf("want %q and no loss in %s", test.says, record)
				}
				if test.primary == "" && s.Code != api.MayLoseWrites || test.primary != "" && (s.State != fsm.StateDone || s.To != test.primary) {
					t.Errorf("it ended in %s at %s: %d %s", s.State, s.To, s.Code, s.Error)
				}
			})
		})
	}
}

// amend changes the usual answer to an order. The lock is held.
func (a *actor) amend(name string, change func(*api.AgentState)) {
	a.answers[name] = func(ctx context.Context, g given) (any, error) {
		answer, err := a.usual(ctx, g)
		state := answer.(api.AgentState)
		change(&state)
		return state, err
	}
}

// R32: a shutdown answers OK to commits that no replica has.
func TestL1AShutdownConfirmsItsWholeLog(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, closedLog, lost string
		heard                 bool // a heartbeat has the log; otherwise only the fence's answer
	}{
		{"replicas have all", "0-1-99", "", true},
		{"a heartbeat tells", "0-1-101", uuid0 + ":100-101", true},
		{"the fence tells", "0-1-101", uuid0 + ":100-101", false},
		{"the log is unreadable", "unknown", "cannot read its binary log", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.agents[0].set(func(a *actor) { a.dead, a.closedLog = true, test.closedLog })
				if test.heard {
					f.agents[0].beat()
					f.agents[0].set(func(a *actor) { a.closedLog = "" }) // the server started and crashed
					f.agents[0].beat()
				}
				s := f.ended(f.failOver(1, ""))
				if test.lost != "" {
					if s.Code != api.MayLoseWrites || !strings.Contains(s.Error, test.lost) {
						t.Fatalf("it ended in %s: %d %s", s.State, s.Code, s.Error)
					}
					f.cooldown()
					s = f.ended(f.failOver(1, api.PolicyAvailable))
				}
				if s.State != fsm.StateDone || !strings.Contains(s.MayBeLost, test.lost) || test.lost == "" && s.MayBeLost != "" {
					t.Errorf("it ended in %s (%s), and may be lost: %q", s.State, s.Error, s.MayBeLost)
				}
				if left := f.state().Group("orders").Shutdown; left != (fsm.Shutdown{}) {
					t.Errorf("the new primary owes %+v", left)
				}
			})
		})
	}
}

func TestL1AShutdownIsKeptUntilAMemberHasIt(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), steady)
		f.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "no failover"}, nil)
		f.agents[0].set(func(a *actor) { a.dead, a.closedLog = true, "0-1-101" })
		f.agents[0].beat()
		if obstacles := strings.Join(f.group().Detail.Obstacles, "; "); !strings.Contains(obstacles, uuid0+":100-101") {
			t.Errorf("obstacles: %s", obstacles)
		}
		f.agents[0].set(func(a *actor) { a.dead, a.closedLog = false, "" })
		f.agents[0].beat()
		if owed := f.state().Group("orders").Shutdown.Position; owed != uuid0+":1-101" {
			t.Errorf("after the start the group owes %q", owed)
		}
		f.agents[1].has("0-1-101")
		eventually(t, "the shutdown is forgotten", func() bool { return f.state().Group("orders").Shutdown == fsm.Shutdown{} })
	})
}

// R33: a replica drops the transactions that carry its own server_id, and acknowledges later ones.
func TestL3AReplicaIsRecordedByItsSet(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const whole = uuid0 + ":1-99," + uuid2 + ":1-5"
		f := world(t, 1, plainDocument, steady)
		f.agents[1].has(whole)
		f.agents[2].has(uuid0 + ":1-99," + uuid2 + ":1-3")
		f.agents[0].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Position, b.Applied = whole, whole } })
		f.beating()
		eventually(t, "the replica has left", func() bool { return f.state().Group("orders").Replica(db2) == "" })
		f.problem("it has skipped the primary's transactions " + uuid2 + ":4-5")
		for set, why := range map[string]string{
			uuid0 + ":1-7:9-99," + uuid2 + ":1-5": "it lacks the primary's transactions " + uuid0 + ":8",
			uuid0 + ":1-99," + uuid2 + ":1-6":     "it has written " + uuid2 + ":6 itself", // P2
		} {
			f.agents[2].set(func(a *actor) { a.received, a.applied = set, set })
			f.problem(why)
			if state := f.state().Group("orders").Replica(db2); state != "" {
				t.Errorf("with %s it is %s", set, state)
			}
		}
		f.agents[2].set(func(a *actor) { a.received, a.applied = whole, whole })
		eventually(t, "the replica is a member", func() bool { return f.state().Group("orders").Replica(db2) == fsm.ReplicaMember })
	})
}

// A default dump of another server sets gtid_purged, and no replica can ever get those transactions.
func TestUnloggedTransactionsOnSets(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const loaded = "dddddddd-0000-0000-0000-000000000000:1-500"
		f := world(t, 1, plainDocument, steady)
		f.agents[0].set(func(a *actor) { a.purged = uuid0 + ":1-50," + loaded })
		f.beating()
		f.lacksProblem("--set-gtid-purged=OFF")
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) { a.unfit = "the source has purged binary logs" })
		}
		f.problem("has " + loaded + ", which neither its binary logs nor any replica has")
	})
}

func TestReplicasAcknowledgeAfterADumpOnSets(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const loaded = "dddddddd-0000-0000-0000-000000000000:1-500"
		f := world(t, 1, plainDocument, steady)
		for _, a := range f.agents[1:] {
			a.has(uuid0 + ":1-100") // newer than the primary's heartbeat, as under writes
		}
		f.agents[0].set(func(a *actor) {
			a.purged = loaded
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Position, b.Applied = uuid0+":1-99,"+loaded, uuid0+":1-99,"+loaded
			}
		})
		f.beating()
		f.problem("in the tables of a loaded dump")
		if g := f.state().Group("orders"); g.Replica(db1) != fsm.ReplicaMember || g.Replica(db2) != fsm.ReplicaMember {
			t.Errorf("the semi-sync set is %+v", g.Recorded)
		}
		if dry := f.dryRun(api.SwitchStartRequest{Kind: api.KindFailover, ToIndex: api.AnyIndex}); dry.Would {
			t.Errorf("a failover would promote %s", dry.To)
		}
	})
}

// R33: a session on the primary holds a GTID with gtid_next, while other writes go on. No replica has skipped that GTID.
func TestHeldGTIDOnSets(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[0].set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) { b.Position, b.Applied = uuid0+":1-99,"+uuid2+":1", uuid0+":1-99" }
		})
		f.agents[0].beat()
		f.agents[0].beat()
		f.agents[1].has(uuid0 + ":1-100")
		state := f.state()
		if why, _ := f.leader().keeper.Load().replicas.Unready(state, state.Group("orders"), db1); why != "" {
			t.Error(why)
		}
	})
}

// The event log names the agent for which the primary commits empty transactions.
func TestP4AnAdoptionIsAnEvent(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.must(api.EventStart, nil, nil)
		f.agents[0].on(api.AdoptDatasource, func(context.Context, given) (any, error) {
			if !logged(f.state(), api.AdoptGTIDs) {
				t.Error("the order precedes its event")
			}
			return struct{}{}, nil
		})
		if err := send(t, f.agents[1].client, api.AdoptGTIDs, nil, api.AdoptRequest{GTIDs: uuid1 + ":1"}, nil); err != nil {
			t.Fatal(err)
		}
		if e := f.event(api.AdoptGTIDs, ""); e.Subject != "gtids="+uuid1+":1" || e.Name != f.agents[1].id {
			t.Errorf("%+v", e)
		}
	})
}

// R34: crash recovery commits transactions that no replica has.
func TestP1ARecoveredPrimaryIsCopiedFirst(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		want := func(when string, open bool) {
			t.Helper()
			if grant := only(t, f.agents[0].beat()); grant.Open != open || only(t, f.proxies[0].beat()).HoldReads == open {
				t.Errorf("%s: open %v, want %v and reads to match", when, grant.Open, open)
			}
		}
		want("at first", true)
		f.agents[0].set(func(a *actor) { a.dead = true })
		f.agents[0].beat()
		if !only(t, f.proxies[0].beat()).HoldReads {
			t.Error("clients may read from the dead primary as soon as it starts")
		}
		f.agents[0].set(func(a *actor) {
			a.dead, a.readOnly, a.says = false, true, func(b *api.AgentHeartbeatRequest) {
				b.Position, b.Applied, b.Source, b.Started, b.Restart = "0-1-100", "0-1-100", "", 7, &api.Restart{AtStart: "0-1-100", SyncBinlog: true}
				b.Primary = b.Address
			}
		})
		asked, answer := f.agents[1].block(api.StateFetch)
		judged := make(chan struct{})
		go func() { defer close(judged); f.agents[0].beat() }()
		select {
		case <-asked:
		case <-judged: // the question has timed out
		}
		if !only(t, f.proxies[0].beat()).HoldReads {
			t.Error("clients may read while the keeper asks the replicas")
		}
		answer()
		<-judged
		want("with a recovered transaction", false)
		f.problem("its recovery may have committed")
		f.agents[2].has("0-1-100")
		eventually(t, "the primary opens", func() bool { return only(t, f.agents[0].beat()).Open })
	})
}

// A replica that lacks a purged transaction stops with error 13114. MySQL does not replicate to an older series.
func TestH6PreflightKeepsEveryReplicaAbleToFollow(t *testing.T) {
	t.Parallel()
	for says, arrange := range map[string]func(a *actor){
		db2 + " lacks " + uuid0 + ":99":        func(a *actor) { a.purged = "0-1-99" },
		db2 + " runs 8.4.2":                    func(a *actor) { a.version = "9.1.0" },
		"both have the server_uuid":            func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.ServerUUID = uuid2 } },
		"it runs mariadb":                      func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Flavor = api.FlavorMariaDB } },
		"gtid_executed has too many UUIDs, ta": func(a *actor) { a.received = uuid0 + ":1-99" + strings.Repeat(":99", 11000) },
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.agents[1].set(arrange)
				f.agents[1].beat()
				var dry api.SwitchDryRunAnswer
				f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "test"}, &dry)
				left := dry.Code == api.NotRecorded && says == "it runs mariadb" // the foreign server may have left the record by now
				if dry.Would || !left && !strings.Contains(fmt.Sprint(dry.Checks), says) {
					t.Errorf("would %v: %s", dry.Would, dry.Error)
				}
			})
		})
	}
}

// A lost key or a rollback leaves a group's flavour alone, and older programs get no part in the group.
func TestFlavorOnSets(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		if level, flavor := f.state().FeatureLevel(), only(t, f.agents[1].beat()).Flavor; level < 12 || flavor != api.FlavorMySQL || f.group().Flavor != flavor {
			t.Errorf("level %d, flavor %q", level, flavor)
		}
		err := f.ask(api.ConfigPush, api.ConfigPushRequest{Content: plainDocument}, nil)
		wantCode(t, "without the key", err, api.ConfigCheck)
		if !strings.Contains(fmt.Sprint(err), "write `flavor: mysql`") {
			t.Errorf("without the key: %v", err)
		}
		f.lacksProblem("too old")
		for _, a := range []*actor{f.proxies[0], f.agents[2]} {
			a.set(func(a *actor) { a.tooOld = true })
			if grants := a.beat().Grants; len(grants) > 0 {
				t.Errorf("%s got %+v", a.id, grants)
			}
		}
		f.problem("is too old for a MySQL host group")
		f.problem("is too old for the MySQL host group orders")
		eventually(t, "the replica is leaving", func() bool { return f.state().Group("orders").Replica(db2) == fsm.ReplicaLeaving })
		another := plainDocument + mysqlKey + "  - name: carts\n    write: 10.0.1.1:3306, 10.0.1.2:3306\n" + mysqlKey
		wantCode(t, "another MySQL group", f.ask(api.ConfigPush, api.ConfigPushRequest{Content: another}, nil), api.UpgradeFirst)
	})
}
