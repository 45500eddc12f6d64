package switching

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// ruleChoice is the rule under which the choice of a new primary is recorded.
const ruleChoice = "choice of the new primary"

// strands names the replicas that could not follow c: they lack what c has purged, or run an older series.
func (c contender) strands(list []contender) string {
	var stranded []string
	for _, other := range list {
		has := position.Required(other.received)
		if other.address != c.address && !other.outside && (has.IsMySQL() && !has.Covers(position.Read(c.purged)) || position.OlderSeries(other.version, c.version)) {
			stranded = append(stranded, other.address)
		}
	}
	return strings.Join(stranded, ", ")
}

// among returns the verdict on a replica, with the drawback that only the other replicas' positions show.
func (c contender) among(list []contender) eligibility.Verdict {
	if who := c.strands(list); who != "" {
		return c.verdict.With(eligibility.Strands, who+" could not follow it, because of its purged binary logs or its version")
	}
	return c.verdict
}

// passOver keeps the replicas of full that have the least drawbacks.
func passOver(list []contender, full []int) []int {
	compare := func(a, b int) int { return eligibility.CompareDrawbacks(list[a].among(list), list[b].among(list)) }
	best := slices.MinFunc(full, compare)
	return slices.DeleteFunc(slices.Clone(full), func(i int) bool { return compare(i, best) > 0 })
}

// precedes orders replicas with equal received positions: by the ranking of every switch, applied position, then list order.
func precedes(list []contender, a, b int) int {
	applied := func(i int) uint64 { return position.Read(list[i].applied).Count() } // an unreadable position comes last
	return cmp.Or(eligibility.Compare(list[a].verdict, list[b].verdict), cmp.Compare(applied(b), applied(a)), a-b)
}

// String lists the facts that the choice uses.
func (c contender) String() string {
	var facts []string
	if !c.eligible() {
		facts = append(facts, "cannot be: "+c.excluded.Text)
	}
	if c.received != "" {
		facts = append(facts, "received "+position.Brief(c.received))
	}
	if c.applied != "" && !position.Required(c.applied).Covers(position.Required(c.received)) {
		facts = append(facts, "applied "+position.Brief(c.applied))
	}
	if c.zone != "" {
		facts = append(facts, "zone "+c.zone)
	}
	if c.verdict.Tier > 0 {
		facts = append(facts, "further from the primary than another")
	}
	for _, drawback := range c.verdict.Drawbacks() {
		facts = append(facts, drawback.Text)
	}
	if c.delayed && !c.verdict.Has(eligibility.Lagging) {
		facts = append(facts, "it has a MASTER_DELAY, which a failover to it ends")
	}
	if len(facts) == 0 {
		facts = append(facts, "nothing is known of it")
	}
	return c.address + " (" + strings.Join(facts, ", ") + ")"
}

// choiceCheck records the choice and its inputs.
func choiceCheck(list []contender, found choice) fsm.Check {
	inputs := make([]string, len(list))
	for i, c := range list {
		inputs[i] = c.String()
	}
	return fsm.Check{Rule: ruleChoice, OK: true, Input: strings.Join(inputs, "; "), Detail: phrase.Chosen(found.address, found.why)}
}

// reason explains why best was chosen from full, which is not empty.
func reason(list []contender, eligible, full []int, best int, hasAll bool) string {
	chosen, passed := list[best].among(list), ""
	for _, i := range eligible {
		if drawback := list[i].among(list).WorseThan(chosen); drawback.Holds() {
			passed += "; " + list[i].address + " was passed over, " + drawback.Text
		}
	}
	rival := func(level func(eligibility.Verdict) bool) bool {
		return slices.ContainsFunc(full, func(i int) bool { return i != best && level(list[i].verdict) })
	}
	has := "it has all that was received"
	if !hasAll {
		has = "it has received as much as any candidate"
	}
	var why string
	switch {
	case len(eligible) == 1:
		why = "the only one that can be"
	case len(full) == 1 && passed == "":
		why = "it alone has received most"
	case len(full) == 1:
		why = has
	case !rival(func(v eligibility.Verdict) bool { return v.Prefer <= chosen.Prefer }):
		why = has + ", and is preferred"
	case chosen.Near && !rival(func(v eligibility.Verdict) bool { return v.Prefer == chosen.Prefer && v.Near }):
		why = has + ", and is in the zone of the old primary"
	case !rival(func(v eligibility.Verdict) bool { return eligibility.Compare(v, list[best].verdict) <= 0 }):
		why = has + ", and is nearest to the old primary"
	default:
		why = has + ", and has applied most, or is the first of these"
	}
	for _, drawback := range chosen.Drawbacks() {
		why += "; but " + drawback.Text
	}
	return why + passed
}
