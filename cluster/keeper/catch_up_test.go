package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// behind is a world whose primary is dead, and whose db1 lacks the last write that db2 has received.
func behind(t *testing.T, settings string) *rig {
	t.Helper()
	f := world(t, 1, autoDocument(settings), tuning{})
	f.agents[0].set(func(a *actor) { a.dead = true })
	f.agents[2].set(func(a *actor) { a.received = "0-1-100" })
	for _, a := range f.agents {
		a.beat()
	}
	return f
}

// ordersOf lists the receivers of an order.
func (f *rig) ordersOf(name string) (to []string) {
	for _, g := range f.tape.of(name) {
		to = append(to, g.to)
	}
	return to
}

func catchUpChecks(s api.Switch) []api.Check {
	return slices.DeleteFunc(slices.Clone(s.Checks), func(c api.Check) bool { return !strings.HasPrefix(c.Rule, "catch-up") })
}

// R19: the preferred candidate is promoted with all that another replica has received.
func TestCandidateCatchesUp(t *testing.T) {
	t.Parallel()
	const never, prefer = "  never: " + db2 + "\n", "  prefer: " + db1 + "\n"
	filtered := func(f *rig) {
		f.agents[1].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Clients = &api.ClientView{} } })
		f.agents[2].set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Clients = &api.ClientView{Filters: map[string]string{"replicate_do_db": "shop"}}
			}
		})
	}
	released := func(f *rig) {
		f.agents[1].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.CatchesUp = false } })
	}
	fails := func(agent int, order string, how answer) func(*rig) {
		return func(f *rig) { f.agents[agent].on(order, how) }
	}
	for _, test := range []struct {
		name, settings string
		to             int
		arrange        func(*rig)
		primary        int    // 0: refused
		tried          bool   // the record has a catch-up
		says           string // in the refusal, or in the catch-up's check
	}{
		{name: "never", settings: never, primary: 1, tried: true, says: db1 + " caught up from " + db2},
		{name: "prefer", settings: prefer, primary: 1, tried: true},
		{name: "an operator's choice", to: 1, primary: 1, tried: true},
		{name: "no preference", primary: 2},
		{name: "the preferred one is ahead", settings: "  prefer: " + db2 + "\n", primary: 2},
		{name: "a released agent", settings: prefer, arrange: released, primary: 2},
		{name: "a released agent and never", settings: never, arrange: released, says: "earlier release"},
		{name: "a filtered source", settings: never, arrange: filtered, says: "replicate_do_db"},
		{name: "a filtered replica is ahead", arrange: filtered, says: "left rows out"},
		{name: "an unknown order", settings: prefer, arrange: fails(1, api.CatchUpDatasource, refuses(api.UnknownRequest, "what")), primary: 2, tried: true, says: "what"},
		{name: "the deadline", settings: prefer, arrange: fails(1, api.CatchUpDatasource, refuses(api.StillApplying, "slow")), primary: 2, tried: true, says: "slow"},
		{name: "a locked source", settings: never, arrange: fails(2, api.SupplyDatasource, refuses(api.PositionTimeout, "a lock")), tried: true, says: "a lock"},
		{name: "an answer short of the position", settings: never, tried: true, says: "has applied only",
			arrange: fails(1, api.CatchUpDatasource, says(api.AgentState{Incarnation: "a1-1", Applied: "0-1-99"}))},
		{name: "a working applier, and nobody else", settings: never, primary: 1, tried: true,
			arrange: func(f *rig) { f.agents[2].on(api.SupplyDatasource, f.agents[2].untilNth(2, api.StillApplying)) }},
		{name: "the candidate dies", settings: prefer, primary: 2, tried: true, says: "gone", arrange: func(f *rig) {
			f.agents[1].on(api.CatchUpDatasource, func(context.Context, given) (any, error) {
				f.agents[1].on(api.StopReceivingDatasource, refuses(api.MySQLUnreachable, "gone"))
				return nil, api.Errorf(api.MySQLUnreachable, "gone")
			})
		}},
		{name: "the candidate fails afterwards", settings: prefer, arrange: fails(1, api.DrainDatasource, refuses(api.MySQLUnreachable, "gone")), primary: 2, tried: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := behind(t, test.settings)
				if test.arrange != nil {
					test.arrange(f)
					f.agents[1].beat()
					f.agents[2].beat()
				}
				if test.to == 0 {
					test.to = api.AnyIndex
				}
				s := f.ended(f.failOver(test.to, ""))
				checks, text := catchUpChecks(s), s.Error
				if test.primary != 0 && len(checks) > 0 {
					text = checks[0].Detail
				}
				if f.group().Writable != test.primary || s.MayBeLost != "" || (len(checks) == 1) != test.tried || !strings.Contains(text, test.says) {
					t.Errorf("the primary is %d, want %d and %q: %+v", f.group().Writable, test.primary, test.says, s)
				}
				if orders := f.ordersOf(api.SupplyDatasource); !test.tried && len(orders) > 0 {
					t.Errorf("an order went to %v, though nobody catches up", orders)
				}
				wantStampsRise(t, f)
			})
		})
	}
}

// A new leader asks the replicas again, and goes on from there.
func TestCatchUpIsResumed(t *testing.T) {
	t.Parallel()
	for agent, order := range map[int]string{2: api.SupplyDatasource, 1: api.CatchUpDatasource} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := behind(t, "  never: "+db2+"\n")
				entered, release := f.agents[agent].block(order)
				defer release()
				id := f.failOver(api.AnyIndex, "")
				arrived(t, entered)
				f.members[0].stop()
				f.members[0].replaceKeeper()
				if s := f.ended(id); s.State != fsm.StateDone || s.To != db1 || s.MayBeLost != "" || len(catchUpChecks(s)) != 1 {
					t.Errorf("the record: %+v", s)
				}
			})
		})
	}
}

// A candidate that is cut off from a running primary gets the fenced position from another replica.
func TestCatchUpBesideFencedPrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), tuning{})
		f.agents[1].set(func(a *actor) { a.received, a.applied = "0-1-90", "0-1-90" })
		f.agents[1].beat()
		f.agents[1].on(api.WaitPosition, refuses(api.PositionTimeout, "cut off"))
		s := f.ended(f.failOver(1, ""))
		if s.State != fsm.StateDone || s.To != db1 || len(catchUpChecks(s)) != 1 {
			t.Errorf("the record: %+v", s)
		}
		if order := f.tape.of(api.WaitPosition)[0]; !bodyOf[api.WaitPositionRequest](t, order).Unblock {
			t.Errorf("a failover waits behind locks: %s", order)
		}
	})
}

// A dry run names the candidate that would catch up, and a replica from which nobody could.
func TestDryRunForeseesCatchUp(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := behind(t, "  never: "+db2+"\n")
		dryRun := func() (answer api.SwitchDryRunAnswer) {
			f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: api.AnyIndex, Reason: "test", Kind: api.KindFailover}, &answer)
			return answer
		}
		foreseen := func(c api.Check) bool { return strings.Contains(c.Detail, "would first catch up from "+db2) }
		if got := dryRun(); !got.Would || got.To != db1 || got.Automatic != "" || !slices.ContainsFunc(got.Checks, foreseen) {
			t.Errorf("%+v", got)
		}
		f.agents[2].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.CatchesUp = false } })
		f.agents[2].beat()
		if got := dryRun(); got.Would || got.Code != api.MayLoseWrites || !strings.Contains(got.Automatic, "no replica can catch up from it") {
			t.Errorf("with a released agent: %+v", got)
		}
	})
}
