package freeze

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// agentReport is one agent's report on a frozen group.
type agentReport struct {
	address   string
	missing   string // why the report does not count yet; empty when it counts
	stamp     api.Stamp
	committed uint64   // generation of the last commit that the agent knows
	primary   string   // the primary of that commit
	has       gtid.Set // the server's applied or received position; empty when it reports none
	follows   string   // the server's replication source; empty when the agent takes its server for the primary
}

func (w agentReport) String() string {
	if w.missing != "" {
		return w.missing
	}
	return fmt.Sprintf("fencing token %s, %s is the primary since generation %d", w.stamp, cmp.Or(w.primary, "it does not know who"), w.committed)
}

// adoption is a frozen group's primary according to its agents.
type adoption struct {
	primary    string
	committed  uint64
	generation uint64   // the highest reported generation
	waits      []string // what prevents the thaw
	reason     string
}

// adopt finds a frozen group's primary: that of the highest commit that an agent knows, otherwise the recorded primary
// (R25). Every agent must answer, because a silent agent's server may be the primary. seen holds the proxies' highest
// stamps.
//
// A second agent or a proxy must confirm a commit, so that one wrong report cannot choose the primary. The orders of a real commit
// went to the candidate, the other replicas and every proxy.
func adopt(g *fsm.HostGroup, reports []agentReport, seen []api.Stamp) adoption {
	a := adoption{primary: g.Primary(), committed: g.Committed, generation: max(g.Generation, g.Heard), reason: "no agent knows of a later commit than the record"}
	var best []agentReport // of the highest commit
	newest := func(w, v agentReport) int {
		return cmp.Or(cmp.Compare(w.stamp.Epoch, v.stamp.Epoch), cmp.Compare(w.committed, v.committed))
	}
	for _, w := range reports {
		if w.missing != "" {
			a.waits = append(a.waits, w.address+": "+w.missing)
			continue
		}
		a.generation = max(a.generation, w.stamp.Generation)
		switch {
		case w.primary == "": // the agent was in another group
		case len(best) == 0 || newest(w, best[0]) > 0:
			best = []agentReport{w}
		case newest(w, best[0]) == 0:
			best = append(best, w)
		}
	}
	for _, s := range seen {
		a.generation = max(a.generation, s.Generation)
	}
	if len(best) == 0 || len(a.waits) > 0 {
		return a
	}
	top := best[0]
	if slices.ContainsFunc(best, func(w agentReport) bool { return w.primary != top.primary }) {
		var who []string
		for _, w := range best {
			who = append(who, fmt.Sprintf("%s says %s", w.address, cmp.Or(w.primary, "nobody")))
		}
		a.waits = append(a.waits, fmt.Sprintf("the agents disagree about the primary of generation %d (%s): an operator decides",
			top.committed, strings.Join(who, ", ")))
		return a
	}
	if top.committed == a.committed && top.primary == a.primary {
		return a // the record is right
	}
	known := 0
	for _, w := range reports {
		if w.stamp.Generation >= top.committed {
			known++
		}
	}
	for _, s := range seen {
		if s.Generation >= top.committed {
			known++
		}
	}
	switch {
	case !slices.Contains(g.Datasources, top.primary):
		a.waits = append(a.waits, fmt.Sprintf("%q is the primary since generation %d, says %s, and is not in the configuration: push one that names it, or an operator decides",
			top.primary, top.committed, top.address))
	case top.committed < g.Committed:
		a.waits = append(a.waits, fmt.Sprintf("the record has a commit of generation %d, and no agent knows of one after %d: an operator decides",
			g.Committed, top.committed))
	case known < 2 && len(g.Datasources) > 1:
		a.waits = append(a.waits, fmt.Sprintf("only %s says that %s was made the primary in generation %d, and nobody else has seen that generation: an operator decides",
			top.address, top.primary, top.committed))
	default:
		a.primary, a.committed = top.primary, top.committed
		a.reason = fmt.Sprintf("%d of %d agents know it as the primary since generation %d, and none knows a later one",
			len(best), len(reports), top.committed)
	}
	return a
}
