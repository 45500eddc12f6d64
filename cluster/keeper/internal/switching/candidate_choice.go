package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// contender is a replica that might become the primary.
type contender struct {
	address  string
	zone     string
	verdict  eligibility.Verdict
	excluded eligibility.Reason // why it cannot be the primary: a bar of the verdict, or what this switch has found

	// What it has. The positions are GTIDs.
	stopped     bool // the received position counts as final
	received    string
	applied     string
	highWater   string // the highest position received in this reign, as the agent remembers
	forgot      bool   // the agent lost highWater
	hostCrashed bool   // its host went down uncleanly, and it has not caught up since
	outside     bool   // the server does not replicate; received holds its share of the old primary's writes and may be empty
	own         string // an outside server's own writes

	// Its part in a catch-up, and as the others' source.
	noSource    string // why no replica may catch up from this one; empty when one may
	cannotFetch bool   // it cannot catch up from another replica
	delayed     bool   // it has a MASTER_DELAY
	purged      string // MySQL's gtid_purged, which it cannot supply
	version     string // of its server; empty if that is older than the primary's, because an upgrade does not go back for its sake
}

func (c contender) eligible() bool { return !c.excluded.Holds() }

// hasApplied notes the end of a catch-up, after which neither side lags.
func (c *contender) hasApplied(position string) {
	c.applied = position
	c.verdict = c.verdict.Without(eligibility.Lagging)
}

// because is a reason that is no condition of the server, but something that has happened in this switch.
func because(text string) eligibility.Reason { return eligibility.Reason{Text: text} }

var anotherAsked = because("another was asked for")

func (c contender) forgetful() string {
	if c.hostCrashed { // R36
		return c.address + " may have acknowledged more than it has: its host went down uncleanly, and it has not caught up with the primary since"
	}
	return c.address + " may have received more than it has: its agent's state file is lost"
}

// choice is the new primary of a failover.
type choice struct {
	address string
	lost    string // what may be lost; only under PolicyAvailable
	why     string
}

// choose picks an eligible replica that has everything that any replica has (R19) or ever had (R27, marks). passOver and
// precedes break ties. Under PolicyLossless every replica must have stopped receiving, and an eligible replica must have
// everything. Under PolicyAvailable choose takes the best remaining replica and reports the possible loss.
//
// A better replica that lacks transactions has had its chance before: see planCatchUp.
func choose(list []contender, marks []fsm.Received, policy string) (choice, error) {
	var (
		lost     []string
		eligible []int
		reasons  []string
		most     gtid.Set
	)
	known := make([]gtid.Set, len(list))
	for i, c := range list {
		if c.forgot {
			lost = append(lost, c.forgetful())
		}
		if err := position.Beside(position.Read(c.received), c.highWater).Err(); err != nil {
			lost = append(lost, fmt.Sprintf("what %s once received cannot be read (%v)", c.address, err))
		}
		received := position.Required(c.received)
		if c.outside {
			received = position.Read(c.received)
		}
		if received.Err() == nil {
			received = position.Beside(most, c.received)
		}
		switch {
		case !c.stopped:
			lost = append(lost, fmt.Sprintf("%s was not reached (%s): what it alone has received", c.address, cmp.Or(c.excluded.Text, "no answer")))
		case received.Err() != nil:
			lost = append(lost, fmt.Sprintf("%s does not say what it has received (%v)", c.address, received.Err()))
		default:
			known[i] = received
			most = most.Union(received)
			if c.eligible() {
				eligible = append(eligible, i)
				continue
			}
		}
		if !c.eligible() {
			reasons = append(reasons, c.address+": "+c.excluded.Text)
		}
	}
	left := most
	for _, m := range marks {
		if err := position.Beside(most, m.Position).Err(); err != nil {
			lost = append(lost, fmt.Sprintf("what %s once received cannot be read (%v)", m.Address, err))
			continue
		}
		most = most.Union(position.Read(m.Position))
	}
	full := slices.DeleteFunc(slices.Clone(eligible), func(i int) bool { return !known[i].Covers(most) })
	switch {
	case policy != fsm.PolicyAvailable && len(lost) > 0:
		return choice{}, api.Errorf(api.MayLoseWrites, "an acknowledged write might be missing: %s (policy %s; an operator may override it)", strings.Join(lost, "; "), policy)
	case len(eligible) == 0:
		return choice{}, api.Errorf(api.NoCandidate, "no replica can become the primary: %s", cmp.Or(strings.Join(append(reasons, lost...), "; "), "none is a member of the record; the alarms in zeroctl status say why"))
	case len(full) == 0 && policy != fsm.PolicyAvailable && !left.Covers(most):
		return choice{}, api.Errorf(api.MayLoseWrites, "acknowledged writes are missing: %s. Bring back the server that has them, the old primary above all; or fail over with policy %s, which records the loss", replicas.Missing(marks, left), fsm.PolicyAvailable)
	case len(full) == 0 && policy != fsm.PolicyAvailable:
		return choice{}, api.Errorf(api.MayLoseWrites, "no replica that can become the primary has all of %s: %s", position.Text(most), strings.Join(reasons, "; "))
	case len(full) == 0:
		ahead := known[slices.MaxFunc(eligible, func(a, b int) int { return cmp.Compare(known[a].Count(), known[b].Count()) })]
		full = passOver(list, slices.DeleteFunc(slices.Clone(eligible), func(i int) bool { return !known[i].Covers(ahead) }))
		first := slices.MinFunc(full, func(a, b int) int { return precedes(list, a, b) })
		lost = append(lost, shortOf(list[first].address, ahead, most))
		if text := replicas.Missing(marks, left); text != "" {
			lost = append(lost, text)
		}
	}
	full = passOver(list, full)
	best := slices.MinFunc(full, func(a, b int) int { return precedes(list, a, b) })
	return choice{address: list[best].address, lost: strings.Join(lost, "; "), why: reason(list, eligible, full, best, known[best].Covers(most))}, nil
}

// shortOf describes a replica that lacks some of the received transactions. Two long MySQL sets look alike, so the text names their
// difference.
func shortOf(address string, has, all gtid.Set) string {
	if all.IsMySQL() {
		return fmt.Sprintf("%s lacks %s", address, position.Text(all.Minus(has)))
	}
	return fmt.Sprintf("%s has %s of %s", address, has, all)
}
