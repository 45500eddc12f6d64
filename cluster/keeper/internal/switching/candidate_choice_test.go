package switching

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestChoose(t *testing.T) {
	replica := func(address, received string) contender {
		return contender{address: address, stopped: true, received: received, applied: received, verdict: eligibility.Verdict{Prefer: 1}}
	}
	with := func(c contender, changes ...func(c *contender)) contender {
		for _, change := range changes {
			change(&c)
		}
		return c
	}
	lags := func(c *contender) { c.verdict = c.verdict.With(eligibility.Lagging, "it was 1m0s behind") }
	near := func(c *contender) { c.zone, c.verdict.Near = "z1", true }
	preferred := func(c *contender) { c.verdict.Prefer = 0 }
	excluded := func(c *contender) { c.excluded = because("it is in never") }
	away := func(c *contender) { c.stopped, c.received, c.excluded = false, "", because("no connection") }
	tests := []struct {
		name   string
		list   []contender
		marks  []fsm.Received
		policy string // lossless when empty
		want   string // an address; empty: refused
		code   api.Code
		says   string // part of the loss or the error
		why    string // part of the reason
	}{
		{name: "the most advanced", list: []contender{replica("a", "0-1-9"), replica("b", "0-1-11"), replica("c", "0-1-10")}, want: "b"},
		{name: "numbers, not text", list: []contender{replica("a", "0-1-9"), replica("b", "0-1-10")}, want: "b"},
		{name: "the first of equals", list: []contender{replica("a", "0-1-9"), replica("b", "0-1-9")}, want: "a"},
		{name: "the preferred of equals", list: []contender{replica("a", "0-1-9"), with(replica("b", "0-1-9"), func(c *contender) { c.verdict.Prefer = 0 })}, want: "b"},
		{name: "not the preferred that is behind", list: []contender{replica("a", "0-1-9"), with(replica("b", "0-1-8"), func(c *contender) { c.verdict.Prefer = 0 })}, want: "a"},
		{name: "less lag of equals", list: []contender{with(replica("a", "0-1-9"), func(c *contender) { c.applied = "0-1-2" }), replica("b", "0-1-9")}, want: "b"},
		{name: "one that lags is passed over", list: []contender{with(replica("a", "0-1-9"), lags), replica("b", "0-1-9")}, want: "b", why: "a was passed over, it was 1m0s behind"},
		{name: "also when it is preferred", list: []contender{with(replica("a", "0-1-9"), lags, preferred), replica("b", "0-1-9")}, want: "b"},
		{name: "not when it alone has all", list: []contender{with(replica("a", "0-1-10"), lags), replica("b", "0-1-9")}, want: "a", why: "it alone has received most"},
		{name: "an uncompared crash", list: []contender{with(replica("a", "0-1-9"), preferred, func(c *contender) { c.verdict = c.verdict.With(eligibility.Crashed, "it has crashed") }), replica("b", "0-1-9")}, want: "b", why: "a was passed over, it has crashed"},
		{name: "not when all lag", list: []contender{with(replica("a", "0-1-9"), lags), with(replica("b", "0-1-9"), lags)}, want: "a"},
		{name: "the zone of the old primary", list: []contender{replica("a", "0-1-9"), with(replica("b", "0-1-9"), near)}, want: "b", why: "zone of the old primary"},
		{name: "before who has applied more", list: []contender{replica("a", "0-1-9"), with(replica("b", "0-1-9"), near, func(c *contender) { c.applied = "0-1-1" })}, want: "b"},
		{name: "prefer before the zone", list: []contender{with(replica("a", "0-1-9"), near), with(replica("b", "0-1-9"), preferred)}, want: "b", why: "is preferred"},
		{name: "lag before the zone", list: []contender{with(replica("a", "0-1-9"), near, lags), replica("b", "0-1-9")}, want: "b"},
		{name: "positions before everything", list: []contender{with(replica("a", "0-1-9"), near, preferred), with(replica("b", "0-1-10"), lags)}, want: "b"},
		{name: "also when writes may be lost", policy: fsm.PolicyAvailable, list: []contender{with(replica("a", "0-1-9"), near, preferred), with(replica("b", "0-1-10"), lags), with(replica("c", ""), away)}, want: "b", says: "c was not reached"},
		{name: "every domain", list: []contender{replica("a", "0-1-9,1-2-5"), replica("b", "0-1-9,1-2-6")}, want: "b"},
		{name: "one that never is, with no more than another", list: []contender{with(replica("a", "0-1-9"), excluded), replica("b", "0-1-9")}, want: "b"},
		{name: "one that never is has most", list: []contender{with(replica("a", "0-1-10"), excluded), replica("b", "0-1-9")}, code: api.MayLoseWrites, says: "never"},
		{name: "and available", policy: fsm.PolicyAvailable, list: []contender{with(replica("a", "0-1-10"), excluded), replica("b", "0-1-9")}, want: "b", says: "b has 0-1-9 of 0-1-10"},
		{name: "two that diverged", list: []contender{replica("a", "0-1-10,1-1-1"), replica("b", "0-1-9,1-1-2")}, code: api.MayLoseWrites, says: "0-1-10,1-1-2"},
		{name: "one is missing", list: []contender{replica("a", "0-1-9"), with(replica("b", ""), away)}, code: api.MayLoseWrites, says: "b was not reached"},
		{name: "one is missing, and available", policy: fsm.PolicyAvailable, list: []contender{replica("a", "0-1-9"), with(replica("b", ""), away)}, want: "a", says: "b was not reached"},
		{name: "one has no position", list: []contender{replica("a", "0-1-9"), replica("b", "")}, code: api.MayLoseWrites, says: "no GTID position"},
		{name: "one speaks nonsense", list: []contender{replica("a", "0-1-9"), replica("b", "x")}, code: api.MayLoseWrites, says: "not a GTID position"},
		{name: "nobody can be", policy: fsm.PolicyAvailable, list: []contender{with(replica("a", "0-1-9"), excluded), with(replica("b", ""), away)}, code: api.NoCandidate, says: "no connection"},
		{name: "what was received is there", marks: []fsm.Received{{Address: "a", Position: "0-1-9"}}, list: []contender{replica("a", "0-1-8"), replica("b", "0-1-9")}, want: "b"},
		{name: "less than was once received", marks: []fsm.Received{{Address: "c", Position: "0-1-12"}}, list: []contender{replica("a", "0-1-9"), replica("b", "0-1-10")}, code: api.MayLoseWrites, says: "c had received up to 0-1-12, and 0-*-10 is the last that is left"},
		{name: "less than was once received, and available", policy: fsm.PolicyAvailable, marks: []fsm.Received{{Address: "a", Position: "0-1-12"}}, list: []contender{replica("a", "0-1-9"), replica("b", "0-1-10")}, want: "b", says: "a had received up to 0-1-12"},
		{name: "nobody at all", list: nil, code: api.NoCandidate},
		{name: "an errant one that has nothing of the old primary", list: []contender{replica("a", "0-1-9"), {address: "b", stopped: true, outside: true, excluded: because("errant")}}, want: "a"},
		{name: "an errant one that has less", list: []contender{replica("a", "0-1-9"), {address: "b", stopped: true, outside: true, received: "0-1-7", excluded: because("errant")}}, want: "a"},
		{name: "an errant one that has more", list: []contender{replica("a", "0-1-9"), {address: "b", stopped: true, outside: true, received: "0-1-10", excluded: because("errant")}}, code: api.MayLoseWrites, says: "0-1-10"},
		{name: "one of which it is not known", list: []contender{replica("a", "0-1-9"), {address: "b", outside: true, excluded: because("it does not replicate")}}, code: api.MayLoseWrites, says: "b was not reached"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			policy := test.policy
			if policy == "" {
				policy = fsm.PolicyLossless
			}
			got, err := choose(test.list, test.marks, policy)
			text := got.lost
			if err != nil {
				text = err.Error()
			}
			if !strings.Contains(got.why, test.why) || (err == nil) != (got.why != "") {
				t.Errorf("chose it because %q, want %q", got.why, test.why)
			}
			wantCode(t, "the choice", err, test.code)
			if got.address != test.want || !strings.Contains(text, test.says) || (err == nil && test.says == "" && got.lost != "") {
				t.Errorf("chose %q (%s), want %q (%s)", got.address, text, test.want, test.says)
			}
		})
	}
}

// hang makes the evidence that of a server that hangs.
func (e *evidence) hang() {
	e.silent, e.hung, e.patient, e.stuck = 0, 11*time.Second, 10*time.Second, e.proxies
}

// stall makes the evidence that of a server that answers and ends no commit.
func (e *evidence) abandon() {
	e.patient, e.silent, e.failing, e.closed, e.hearing = 10*time.Second, 10*time.Second, 0, 2, []string{"b:1"}
}

func (e *evidence) stall() {
	e.silent, e.stalled, e.quiet, e.patient, e.failing = 0, 11*time.Second, 12*time.Second, 10*time.Second, 0
	e.hearing = []string{"b:1"}
}

// R27: an unreadable position is not an empty one.
func TestUnreadablePositionRefuses(t *testing.T) {
	const foreign = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"
	sound := contender{address: db1, stopped: true, received: "0-1-9", applied: "0-1-9"}
	remembers := sound
	remembers.highWater = foreign
	for name, test := range map[string]struct {
		replica contender
		marks   []fsm.Received
	}{
		"in the record":  {sound, replicas.AddMark([]fsm.Received{{Address: db1, Position: foreign}}, db1, position.Read("0-1-9"))},
		"from the agent": {remembers, nil},
	} {
		_, err := choose([]contender{test.replica}, test.marks, fsm.PolicyLossless)
		wantCode(t, name, err, api.MayLoseWrites)
		if found, err := choose([]contender{test.replica}, test.marks, fsm.PolicyAvailable); err != nil || !strings.Contains(found.lost, foreign) {
			t.Errorf("%s, policy available: may be lost %q, %v", name, found.lost, err)
		}
	}
}

// wantCode fails unless err has that code.
func wantCode(t *testing.T, what string, err error, want api.Code) {
	t.Helper()
	if code, msg := api.CodeOf(err); code != want {
		t.Errorf("%s: code %d (%s), want %d (%s)", what, code, msg, want, want)
	}
}
