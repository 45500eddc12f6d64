package sites_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R48
func TestMoveThereAndBack(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		for range 4 {
			b.plan(api.SitePromote, promote)
			mentions(t, b.plan(api.SitePromote, promote).Steps, "the open move")
			a.await("it stops writing", func() bool { return !a.writes.Load() })
			stopped := time.Now()
			b.await("it writes", b.writes.Load)
			if gap := time.Since(stopped); gap > 500*time.Millisecond {
				t.Errorf("no site was writable for %s", gap)
			}
			settled(b, a)
			if plan := b.plan(api.SitePromote, promote); len(plan.Steps) > 0 {
				t.Errorf("the main site plans %q", plan.Steps)
			}
			mentions(t, b.record().SourceEvents(), "shop.nightly")
			a, b = b, a
		}
		// Calls from the moves come late, again, and back to their sender.
		var calls [][]byte
		b.set(func() { calls = slices.Clone(b.sent) })
		before := a.record()
		for _, call := range calls {
			_, _ = b.far.CallAt(keepertest.Within(t), a.Members[0].Address, api.SiteCall, nil, call) // only the effect counts
			_, err := b.far.CallAt(keepertest.Within(t), b.Members[0].Address, api.SiteCall, nil, call)
			keepertest.WantCode(t, "a call at its own site", err, api.BadJoinToken)
		}
		if a.record() != before {
			t.Errorf("repeated calls have led to %+v", a.record())
		}
	})
}

func (f *fleet) reached(state string) bool {
	return slices.ContainsFunc(f.state().Switches(), func(s *fsm.Switch) bool {
		return slices.ContainsFunc(s.Steps, func(step fsm.Step) bool { return step.State == state })
	})
}

// R48: one site writes in the end without a person, and never both.
func TestFaultAtEachStep(t *testing.T) {
	steps := map[string]func(a, b *fleet) bool{
		"requested": func(_, _ *fleet) bool { return true },
		"asked":     func(_, b *fleet) bool { return b.record().Move.Asks },
		"stopping":  func(a, _ *fleet) bool { return a.reached(fsm.StateStopping) },
		"fencing":   func(a, _ *fleet) bool { return a.reached(fsm.StateFencing) },
		"yielded":   func(a, _ *fleet) bool { return a.reached(fsm.StatePromoting) },
		"taking":    func(_, b *fleet) bool { return b.reached(fsm.StateFencing) },
		"taken":     func(_, b *fleet) bool { return b.reached(fsm.StatePromoting) },
	}
	kill := func(f *fleet) { must(0, f.Leader().Node.Close(keepertest.Within(f.t))) }
	faults := map[string]struct {
		keepersA, keepersB int
		strike             func(a, b *fleet)
	}{
		"main leader":    {3, 1, func(a, _ *fleet) { kill(a) }},
		"standby leader": {1, 3, func(_, b *fleet) { kill(b) }},
		"link": {1, 1, func(a, b *fleet) {
			sever(true, a, b)
			b.ahead.Store(int64(2 * time.Minute)) // beyond the request's end
			time.Sleep(3 * time.Second)           // simulated
			stays := a.writes.Load()
			sever(false, a, b)
			time.Sleep(3 * time.Second)
			if stays && (!a.writes.Load() || b.view().MoveError == "") {
				a.t.Errorf("an expired move goes on: %+v", b.view())
			}
		}},
	}
	for step, reached := range steps {
		if testing.Short() && step != "yielded" {
			continue
		}
		for name, fault := range faults {
			simnet.Run(t, step+"/"+name, func(t *testing.T) {
				a, b := pair(t, fault.keepersA, fault.keepersB)
				b.plan(api.SitePromote, promote)
				b.await(step, func() bool { return reached(a, b) })
				fault.strike(a, b)
				b.await("the move has ended", func() bool { return !b.record().Moves() && a.writes.Load() != b.writes.Load() })
				b.plan(api.SitePromote, promote)
				settled(b, a)
			})
		}
	}
}

func TestPromotionIsRepeatedWithoutTheLink(t *testing.T) {
	for mendedAfter, opens := range map[time.Duration]bool{0: true, 16 * time.Second: false} {
		simnet.Run(t, mendedAfter.String(), func(t *testing.T) {
			a, b := pair(t, 1, 1)
			b.set(func() { b.failing = api.FenceDatasource })
			b.plan(api.SitePromote, promote)
			b.await("it has failed once", func() bool { return b.reached(fsm.StateRolledBack) })
			sever(true, a, b)
			time.Sleep(2*time.Second + mendedAfter) // simulated
			b.set(func() { b.failing = "" })
			time.Sleep(16 * time.Second)
			if b.writes.Load() != opens || a.writes.Load() {
				t.Errorf("the standby writes: %v; the other site: %v", b.writes.Load(), a.writes.Load())
			}
		})
	}
}

// R48: an operator who has seen the standby closed opens the other site, while the standby still tries.
func TestForcedPromotionWaitsForTheOffersEnd(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		b.set(func() { b.failing = api.FenceDatasource })
		b.plan(api.SitePromote, promote)
		b.await("it has failed once", func() bool { return b.reached(fsm.StateRolledBack) })
		sever(true, a, b)
		a.set(func() { a.found.Version = "" })
		a.refuses("may still open", api.SitePromote, promoteLost)
		time.Sleep(20 * time.Second) // simulated
		b.set(func() { b.failing = "" })
		a.plan(api.SitePromote, promoteLost)
		a.await("it writes", a.writes.Load)
		time.Sleep(time.Minute) // the pair fails the test if the standby opens
	})
}

// R48: a promotion that has begun in time does not commit late.
func TestSlowPromotionNeedsTheLink(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		b.must(api.ConfigPush, api.ConfigPushRequest{Content: strings.Replace(document, "binlog_wait_time: 2", "binlog_wait_time: 60", 1)}, nil)
		a.set(func() { a.position = "0-1-10" })
		b.plan(api.SitePromote, promote)
		b.await("it waits for the last write", func() bool { return b.state().Group(group).OpenSwitch != "" })
		sever(true, a, b)
		time.Sleep(25 * time.Second) // simulated
		b.set(func() { b.position = "0-1-10" })
		time.Sleep(time.Minute)
		if b.writes.Load() {
			t.Error("the standby has opened after the other site may have been forced open")
		}
		sever(false, a, b)
		settled(b, a)
	})
}

// R25, R48: keepers that are restored from before a demotion learn it only from an agent.
func TestOtherSiteWaitsUntilAnAgentHasTheDemotion(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		a.set(func() { a.failing, a.deaf = api.PromoteDatasource, true })
		b.plan(api.SitePromote, promote)
		a.await("it has committed the demotion", func() bool { return a.record().Yielded })
		time.Sleep(5 * time.Second) // simulated
		if b.writes.Load() {
			t.Error("the standby has opened, and only the other site's keepers know of their demotion")
		}
		a.set(func() { a.failing, a.deaf = "", false })
		settled(b, a)
	})
}

func TestYieldBack(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		a.set(func() { a.position = "0-1-10" }) // which the standby never gets
		b.plan(api.SitePromote, promote)
		b.await("it names the way out", func() bool { return strings.Contains(b.view().Moving, "at the other site opens") })
		mentions(t, a.plan(api.SitePromote, promote).Steps, "take back")
		settled(a, b)
		mentions(t, []string{b.view().MoveError}, "promoted the other site")
	})
}

func TestMoveThatCannotBegin(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		givenUp := func(why string) {
			t.Helper()
			b.plan(api.SitePromote, promote)
			time.Sleep(3 * time.Second) // simulated
			b.ahead.Add(int64(time.Minute))
			settled(a, b)
			mentions(t, []string{b.view().MoveError}, why)
		}
		b.set(func() { b.lagMS = 9000 })
		a.await("it shows the lag", func() bool { lag := a.view().LagMS; return lag != nil && *lag == 9000 })
		givenUp("9 s behind")

		b.set(func() { b.lagMS = 0 })
		a.set(func() { a.failing = api.FenceDatasource })
		givenUp("rolled back")
		if n := len(a.state().Switches()); n != 1 {
			t.Errorf("the main site has tried %d demotions, want 1", n)
		}

		sever(true, a)
		a.await("it shows the silence", func() bool { return a.view().Problem != "" })
		b.refuses("--keepers-at", api.SitePromote, promote)
		sever(true, b)
		b.refuses("--source-lost", api.SitePromote, promote)
	})
}
