package keeper

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// restartFacts is what the leader knows about a restarted primary (R29).
type restartFacts struct {
	atStart, now gtids    // the process's positions; now was read after the replicas' positions
	owed         gtids    // what replicas had received before the process started
	received     gtids    // what recorded replicas have received until now
	silent       []string // recorded replicas that may have acknowledged more, and did not say
	stranger     string   // a server outside the record that may have acknowledged more
	rewound      bool     // the data files are older than the binary log
	unsure       bool     // an errant server of the group has more, or an unrecorded one did not say
	witnessed    gtids    // the previous process's last known position; nil: nobody who watched it is left
	unbroken     bool     // the leader has watched this process all along, and only its agent is new
	patient      bool     // the silent servers have had no time to answer yet
}

// restartVerdict says whether a restarted primary may open.
type restartVerdict struct {
	admitted bool
	skip     bool   // the primary must skip GTIDs first
	lacks    string // what the primary certainly lacks
	doubt    string // why nobody can tell
	position gtids  // everything that replicas are known to have received
	compared bool   // the positions were known
}

// judge admits a primary that has all that its replicas received. Only the position at the start counts against what was
// received before, because privileged writes since then reuse GTIDs.
//
// A silent replica may have more. The primary then opens if it has what its previous process was last seen with, as after
// a plain crash. It skips GTIDs, so that such a replica can never mistake the new transactions for its own.
func (f restartFacts) judge() restartVerdict {
	v := restartVerdict{position: f.owed.union(f.received), compared: true}
	silent := strings.Join(append(slices.Clone(f.silent), nonEmpty(f.stranger)...), ", ")
	switch {
	case f.rewound && len(v.position) > 0:
		v.lacks = "the data of its last transactions"
	case !f.now.covers(v.position):
		v.lacks = shortBy(f.now, v.position)
	case !f.atStart.covers(f.owed):
		v.lacks = shortBy(f.atStart, f.owed)
	case f.unbroken:
		v.admitted = true
	case silent == "":
		v.admitted, v.skip = true, f.unsure
	case f.patient:
		v.doubt = "the keepers are asking " + silent
	case f.witnessed == nil:
		v.doubt = silent + " may have received more, and nothing shows that the primary has kept its last writes"
	case !f.atStart.covers(f.witnessed):
		v.doubt = fmt.Sprintf("the primary had %s before its restart, and %s may have received that", f.witnessed, silent)
	default:
		v.admitted, v.skip = true, true
	}
	return v
}

// shortBy describes the transactions of want that has lacks.
func shortBy(has, want gtids) string {
	var said []string
	lacks := has.lacks(want)
	for _, domain := range slices.Sorted(maps.Keys(lacks)) {
		said = append(said, fmt.Sprintf("the transactions %d to %d of GTID domain %d", has[domain].sequence+1, lacks[domain].sequence, domain))
	}
	return strings.Join(said, " and ")
}
