package switching

import (
	"cmp"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
)

func TestPlanCatchUp(t *testing.T) {
	replica := func(address, received string, changes ...func(*contender)) contender {
		c := contender{address: address, stopped: true, received: received, applied: received, verdict: eligibility.Verdict{Prefer: 1}}
		for _, change := range changes {
			change(&c)
		}
		return c
	}
	var (
		preferred = func(c *contender) { c.verdict.Prefer = 0 }
		near      = func(c *contender) { c.verdict.Near = true }
		never     = func(c *contender) { c.excluded = because("it is in never") }
		filtered  = func(c *contender) { c.noSource = "filters" }
		errant    = func(c *contender) { c.outside, c.excluded = true, because("errant") }
		misfit    = func(c *contender) { c.verdict = c.verdict.With(eligibility.UnfitForClients, "sql_mode") }
		drifted   = func(c *contender) { c.verdict = c.verdict.With(eligibility.Drifted, "it has drifted") }
		dissents  = func(c *contender) { c.verdict = c.verdict.With(eligibility.DisputedRows, "app.t") }
		recovered = func(c *contender) { c.verdict = c.verdict.With(eligibility.Crashed, "it has crashed") }
		lags      = func(c *contender) { c.verdict, c.applied = c.verdict.With(eligibility.Lagging, "it lags"), "0-1-1" }
		delayed   = func(c *contender) { c.delayed = true }
		away      = func(c *contender) { c.stopped, c.excluded = false, because("silent") }
	)
	runs := func(version string) func(*contender) { return func(c *contender) { c.version = version } }
	const less, more = "0-1-9", "0-1-10"
	for _, test := range []struct {
		name   string
		list   []contender
		marks  []fsm.Received
		tried  pair
		policy string
		want   pair // zero: no catch-up
		needed bool
	}{
		{name: "level", list: []contender{replica("a", more, preferred), replica("b", more)}},
		{name: "no preference", list: []contender{replica("a", less), replica("b", more)}},
		{name: "lag is no reason", list: []contender{replica("a", less), replica("b", more, lags)}},
		{name: "prefer", list: []contender{replica("a", less), replica("b", more), replica("c", less, preferred)}, want: pair{"c", "b"}},
		{name: "the zone", list: []contender{replica("a", less, near), replica("b", more)}, want: pair{"a", "b"}},
		{name: "fitness", list: []contender{replica("a", less), replica("b", more, misfit, preferred)}, want: pair{"a", "b"}},
		{name: "drift weighs most", list: []contender{replica("a", less, misfit, lags), replica("b", more, drifted, preferred, near)}, want: pair{"a", "b"}},
		{name: "the primary's rows", list: []contender{replica("a", less), replica("b", more, dissents, preferred)}, want: pair{"a", "b"}},
		{name: "dissent weighs less than drift", list: []contender{replica("a", less, dissents), replica("b", more, drifted, preferred)}, want: pair{"a", "b"}},
		{name: "an uncompared crash", list: []contender{replica("a", less), replica("b", more, recovered, preferred)}, want: pair{"a", "b"}},
		{name: "a crash weighs less than lag", list: []contender{replica("a", less, lags), replica("b", more, recovered)}},
		{name: "the other could not follow a newer series", list: []contender{replica("a", less, runs("10.11.9")), replica("b", more, runs("11.8.2"), preferred)}, want: pair{"a", "b"}},
		{name: "not for a drifted one", list: []contender{replica("a", less, drifted, preferred), replica("b", more)}},
		{name: "a drifted one is the last resort", list: []contender{replica("a", less, drifted), replica("b", more, never)}, want: pair{"a", "b"}, needed: true},
		{name: "not for one that lags", list: []contender{replica("a", less, preferred, lags), replica("b", more)}},
		{name: "never", list: []contender{replica("a", less), replica("b", more, never)}, want: pair{"a", "b"}, needed: true},
		{name: "the next candidate", list: []contender{replica("a", less), replica("b", less), replica("c", more, never)}, tried: pair{"a", "c"}, want: pair{"b", "c"}, needed: true},
		{name: "a delay stays if it can", list: []contender{replica("a", less), replica("b", more, never, delayed), replica("c", more, never)}, want: pair{"a", "c"}, needed: true},
		{name: "filtered", list: []contender{replica("a", less), replica("b", more, never, filtered)}},
		{name: "errant", list: []contender{replica("a", less), replica("b", more, errant)}},
		{name: "diverged", list: []contender{replica("a", "0-1-9,1-1-2"), replica("b", "0-1-10,1-1-1", never)}},
		{name: "one is silent", list: []contender{replica("a", less), replica("b", more, never), replica("c", "", away)}},
		{name: "less than was once received", list: []contender{replica("a", less), replica("b", more, never)}, marks: []fsm.Received{{Address: "b", Position: "0-1-11"}}},
		{name: "available loses less", policy: fsm.PolicyAvailable, want: pair{"a", "b"}, needed: true,
			list: []contender{replica("a", less), replica("b", more, never), replica("c", "0-1-11", never, filtered)}},
	} {
		var got pair
		plan, ok := planCatchUp(test.list, test.marks, cmp.Or(test.policy, fsm.PolicyLossless), map[pair]bool{test.tried: true})
		if ok {
			got = pair{test.list[plan.candidate].address, test.list[plan.source].address}
		}
		if got != test.want || plan.needed != test.needed {
			t.Errorf("%s: %+v, needed %v; want %+v, %v", test.name, got, plan.needed, test.want, test.needed)
		}
	}
}
