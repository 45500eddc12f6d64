package keeper

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	kinds "github.com/zerokeeper/zero/transport/finding"
)

// apartWorld is a beating world whose agents know Grant.Apart, and are in those zones.
func apartWorld(t *testing.T, zones ...string) (f *rig, silence func(*actor)) {
	f = world(t, 1, autoDocument(""), short)
	for i, a := range f.agents {
		a.set(func(a *actor) {
			a.says = func(beat *api.AgentHeartbeatRequest) { beat.KnowsApart = true }
			if zones != nil {
				a.zone = zones[i]
			}
		})
		a.beat()
	}
	return f, f.beating()
}

// weighs returns the severity of the findings of a kind, or "".
func (f *rig) weighs(kind kinds.Kind) api.Severity {
	f.t.Helper()
	var view api.ClusterViewAnswer
	f.must(api.ClusterView, struct{}{}, &view)
	if i := slices.IndexFunc(view.Findings, func(found api.Finding) bool { return found.Kind == string(kind) }); i >= 0 {
		return view.Findings[i].Severity
	}
	return ""
}

func (f *rig) wantNoOrder(a *actor) {
	f.t.Helper()
	for _, name := range []string{api.PrepareDatasource, api.FollowDatasource, api.ResumeDatasource} {
		if slices.ContainsFunc(f.tape.of(name), func(g given) bool { return g.to == a.id }) {
			f.t.Errorf("%s got %s", a.id, name)
		}
	}
}

// TestHandsOff (R30): the command returns only when another member has what the server may have acknowledged.
func TestHandsOff(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		take := func(address string) error {
			return f.ask(api.GroupHandsOff, api.GroupHandsOffRequest{HostGroup: "orders", Address: address, On: true, Reason: "a table", ForMS: 90_000}, nil)
		}
		refused := func(address, why string) {
			t.Helper()
			if err := take(address); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %v, want %q", address, err, why)
			}
		}
		refused(db0, "is the primary")
		knows := f.agents[1].says
		f.agents[1].set(func(a *actor) { a.says, a.received = nil, "0-1-98" })
		eventually(t, "an old agent is heard", func() bool { return !f.leader().keeper.Load().fleet.Presence.Agent(db1).KnowsApart })
		refused(db1, "too old")

		taken := make(chan error, 1)
		go func() { taken <- take(db2) }()
		eventually(t, "the server waits for a member", func() bool { return strings.Contains(f.problems(), "no other member has all that it acknowledged") })
		for range 20 {
			f.agents[2].beat()
		}
		if f.state().Group("orders").Replica(db2) != fsm.ReplicaLeaving || len(taken) > 0 {
			t.Error("the only copy of a write has left the record")
		}
		f.agents[1].set(func(a *actor) { a.says, a.received = knows, "0-1-99" })
		if err := <-taken; err != nil || f.state().Group("orders").Replica(db2) != "" {
			t.Fatalf("%v, with the record %v", err, f.state().Group("orders").Recorded)
		}
		refused(db1, "last acknowledging replica")
		if f.weighs(kinds.HandsOff) != api.SeverityNote || f.weighs(kinds.FailoverUnacknowledged) != api.SeverityWarning {
			t.Errorf("problems:\n%s", f.problems())
		}

		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		f.wantNoOrder(f.agents[2])
		f.clock.advance(90 * time.Second)
		eventually(t, "the hold runs out", func() bool { return only(t, f.agents[2].beat()).Apart == "" })
	})
}

// TestObserver: its delay and filter are no problem, a failover does without it, and its trouble is a warning.
func TestObserver(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := apartWorld(t)
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: autoDocument("") + "    observers: " + db2 + "\n"}, nil)
		f.agents[2].set(func(a *actor) {
			a.says = func(beat *api.AgentHeartbeatRequest) {
				beat.KnowsApart, beat.DelayS, beat.LagMS = true, 3600, 3_600_000
				beat.Clients = &api.ClientView{Filters: map[string]string{"replicate_do_db": "reports"}}
			}
		})
		f.replicaIs(db2, "")
		if text := f.problems(); strings.Contains(text, db2) {
			t.Errorf("problems:\n%s", text)
		}
		if s := f.ended(f.startSwitch(2)); s.Code != api.NotRecorded || !strings.Contains(s.Error, "it is an observer") {
			t.Errorf("a switch to the observer: %d %s", s.Code, s.Error)
		}
		for policy, why := range map[string]string{api.PolicyLossless: "--policy available --to " + db2, api.PolicyAvailable: "lacks rows"} {
			var answer api.SwitchDryRunAnswer
			f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 2, Kind: api.KindFailover, Policy: policy, Reason: "fire"}, &answer)
			if !strings.Contains(answer.Error, why) {
				t.Errorf("a failover to the filtered observer under the policy %s: %q", policy, answer.Error)
			}
		}
		silence(f.agents[2])
		f.agents[2].stop()
		eventually(t, "a warning", func() bool { return f.weighs(kinds.AgentSilent) == api.SeverityWarning })
		f.kill()
		eventually(t, "it fails over", func() bool { g := f.state().Group("orders"); return g.Writable == 1 && g.OpenSwitch == "" })
		f.wantNoOrder(f.agents[2])
	})
}

// underZoneRule has db0 and db1 in one zone, and db2 in another.
func underZoneRule(t *testing.T) (f *rig, silence func(*actor)) {
	f, silence = apartWorld(t, "a", "a", "b")
	f.must(api.ConfigPush, api.ConfigPushRequest{Content: autoDocument("  cross_zone_ack: true")}, nil)
	f.replicaIs(db1, "")
	return f, silence
}

// TestZoneIsLost (R30): the failover is lossless, and status offers to relax the rule.
func TestZoneIsLost(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := underZoneRule(t)
		f.probesFail()
		for _, a := range f.agents[:2] {
			silence(a)
			a.stop()
		}
		if s := f.opened(); s.State != fsm.StateDone || s.To != db2 || s.MayBeLost != "" {
			t.Fatalf("the failover: %+v", s)
		}
		eventually(t, "status says that writes wait", func() bool { return f.weighs(kinds.ZoneUnacknowledged) == api.SeverityCritical })
		f.must(api.GroupRelaxZones, api.GroupRelaxZonesRequest{HostGroup: "orders", On: true, Reason: "zone a is lost"}, nil)
		if f.weighs(kinds.ZoneUnacknowledged) != "" || f.weighs(kinds.ZoneRuleRelaxed) != api.SeverityNote {
			t.Errorf("problems:\n%s", f.problems())
		}
	})
}

// TestNeighbourJoinsAtTheCommit: the first write of the new primary does not wait for the end of the failover.
func TestNeighbourJoinsAtTheCommit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := underZoneRule(t)
		f.kill()
		wantStates(t, f.opened(), wayDone...)
		if !slices.ContainsFunc(f.tape.of(api.FollowDatasource), func(g given) bool {
			return g.to == "a1" && bodyOf[api.FollowDatasourceRequest](t, g).Acknowledge
		}) {
			t.Errorf("orders:\n%s", f.tape)
		}
	})
}

// TestOnlyNeighbourIsLeft: an operator can promote it, and the switch records the risk.
func TestOnlyNeighbourIsLeft(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := underZoneRule(t)
		f.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "by hand"}, nil)
		f.kill()
		f.agents[2].beat()
		silence(f.agents[2])
		f.agents[2].stop()
		f.agents[0].beat()
		f.must(api.GroupRelaxZones, api.GroupRelaxZonesRequest{HostGroup: "orders", On: true, Reason: "all else is lost"}, nil)
		f.replicaIs(db1, fsm.ReplicaJoining)
		eventually(t, "the lost replica is silent, so that it does not join again", func() bool { return !f.leader().keeper.Load().fleet.Presence.Agent(db2).Fresh() })
		f.must(api.ReplicaDrop, api.ReplicaDropRequest{HostGroup: "orders", Address: db2, Reason: "lost"}, nil)
		if s := f.ended(f.failOver(api.AnyIndex, api.PolicyAvailable)); s.State != fsm.StateDone || s.To != db1 || s.MayBeLost == "" {
			t.Errorf("the failover: %+v", s)
		}
	})
}

// TestSwitchToNeighbour (R13, R17): a member is prepared in the place of a candidate that promises nothing.
func TestSwitchToNeighbour(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := underZoneRule(t)
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		if g := f.state().Group("orders"); len(f.tape.of(api.PrepareDatasource)) != 2 || !slices.Equal(g.ReplicaSet(), []string{db2}) {
			t.Errorf("the record %v, after the orders\n%s", g.Recorded, f.tape)
		}
	})
}

// TestNeighbourIsAhead: the new primary fetches what only the neighbour has, and does without it if that fails.
func TestNeighbourIsAhead(t *testing.T) {
	for refused, want := range map[string]string{"": "0-1-101", api.SupplyDatasource: "0-1-99", api.CatchUpDatasource: "0-1-99"} {
		t.Run(refused, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f, _ := underZoneRule(t)
				f.agents[1].set(func(a *actor) { a.received = "0-1-101" })
				for _, a := range f.agents {
					a.on(refused, refuses(api.PositionTimeout, "a lock"))
				}
				f.kill()
				wantStates(t, f.opened(), wayDone...)
				if got := f.state().Group("orders").Received; got[0] != (fsm.Received{Address: db2, Position: want}) {
					t.Errorf("the reign begins with %v, want %s:\n%s", got, want, f.tape)
				}
			})
		})
	}
}

// TestIgnoredSource (R27): the replica has acknowledged more than it shows, so it leaves only when a member has the primary's position.
func TestIgnoredSource(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		f.agents[1].set(func(a *actor) { a.received = "0-1-98" })
		f.agents[1].beat()
		f.agents[2].set(func(a *actor) {
			a.received = "0-1-90"
			a.says = func(beat *api.AgentHeartbeatRequest) { beat.IgnoresSource, beat.Unfit = true, "it drops transactions" }
		})
		eventually(t, "the keepers ask for the primary's position", func() bool { return len(f.tape.of(api.BinlogFetch)) > 0 })
		for range 20 {
			f.agents[2].beat()
		}
		if got := f.state().Group("orders").Replica(db2); got != fsm.ReplicaLeaving {
			t.Errorf("the replica is %q, although no other has what it acknowledged", got)
		}
		f.agents[1].set(func(a *actor) { a.received = "0-1-99" })
		eventually(t, "the replica has left", func() bool { return f.state().Group("orders").Replica(db2) == "" })
	})
}
