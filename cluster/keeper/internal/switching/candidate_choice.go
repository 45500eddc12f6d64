package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// contender is a replica that might become the primary.
type contender struct {
	address   string
	stopped   bool   // the received position counts as final
	excluded  string // why the replica cannot be the primary; empty when it can
	received  string // GTID position
	applied   string
	highWater string // the highest position received in this reign, as the agent remembers
	own       string // an outside server's own writes
	forgot    bool   // the agent lost highWater
	crashed   bool   // its host went down uncleanly, and it has not caught up since
	outside   bool   // the server does not replicate; received holds its share of the old primary's writes and may be empty
	prefer    int    // index in the prefer list, or the list's length
	zone      string
	near      bool          // in the zone of the old primary
	behind    time.Duration // last known lag; negative when unknown
	delay     time.Duration // deliberate apply delay
	lagging   bool          // behind by more than safe_lag, and not caught up
	misfit    string        // differences that would make clients fail or alter data
	filtered  bool          // its replication filters have left rows out
	changed   string        // why its rows are not the group's: drift, or errant transactions
	dissent   string        // an object in which it differs from the primary, whoever is right
	recovered bool          // its server has crashed, and its rows were not compared since
	noSource  string        // why no replica may catch up from this one; empty when one may
	stays     bool          // it cannot catch up from another replica
	purged    string        // MySQL's gtid_purged, which it cannot supply
	version   string        // of a MySQL server
}

// These exclude a sound replica, from which another may still catch up.
const (
	inNever      = "it is in never"
	anotherAsked = "another was asked for"
)

func (c contender) forgetful() string {
	if c.crashed { // R36
		return c.address + " may have acknowledged more than it has: its host went down uncleanly, and it has not caught up with the primary since"
	}
	return c.address + " may have received more than it has: its agent lost its memory"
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
			lost = append(lost, fmt.Sprintf("%s was not reached (%s): what it alone has received", c.address, cmp.Or(c.excluded, "no answer")))
		case received.Err() != nil:
			lost = append(lost, fmt.Sprintf("%s does not say what it has received (%v)", c.address, received.Err()))
		default:
			known[i] = received
			most = most.Union(received)
			if c.excluded == "" {
				eligible = append(eligible, i)
				continue
			}
		}
		if c.excluded != "" {
			reasons = append(reasons, c.address+": "+c.excluded)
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
	return choice{address: list[best].address, lost: strings.Join(lost, "; "), why: reason(list, eligible, full, best)}, nil
}

// shortOf describes a replica that lacks some of the received transactions. Two long MySQL sets look alike, so the text names their
// difference.
func shortOf(address string, has, all gtid.Set) string {
	if all.IsMySQL() {
		return fmt.Sprintf("%s lacks %s", address, position.Text(all.Minus(has)))
	}
	return fmt.Sprintf("%s has %s of %s", address, has, all)
}
