package replicas

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/transport/gtid"
)

// restartFacts is what the leader knows about a restarted primary (R29).
type restartFacts struct {
	atStart, now gtid.Set // the process's positions; now was read after the replicas' positions
	owed         gtid.Set // what replicas had received before the process started
	received     gtid.Set // what recorded replicas have received, before or after that start
	silent       []string // recorded replicas that may have acknowledged more, and did not say
	stranger     string   // a server outside the record that may have acknowledged more
	rewound      bool     // the data files are older than the binary log
	unsure       bool     // an errant server of the group has more, or an unrecorded one did not say
	lastSeen     gtid.Set // the previous process's last known position; empty: nobody who watched it is left
	unbroken     bool     // the leader has watched this process all along, and only its agent is new
	patient      bool     // the silent servers have had no time to answer yet
	uncopied     bool     // MySQL's recovery may have committed transactions that no recorded replica has received yet (R34)
	wroteAlone   bool     // no replica is promoted before it has all that the primary has (R44)
	synced       bool     // the primary has sync_binlog=1

	confirmed gtid.Set // what clients saw confirmed; owed and received include it if the primary must have it (R39)
	due       []string // proxies whose next heartbeat may report more
	unchecked []string // proxies that may have confirmed more, and will not say
}

// restartVerdict says whether a restarted primary may open.
type restartVerdict struct {
	admitted bool
	skip     bool     // the primary must skip GTIDs first
	lacks    string   // what the primary certainly lacks
	doubt    string   // why nobody can tell
	risk     string   // what an admitted primary lacks, or may lack
	position gtid.Set // everything that replicas are known to have received
	alone    bool     // see Hold
	compared bool     // the positions were known
	complete bool     // only R34 holds the primary
	uncopied bool     // only R34 holds the primary, and the replicas have had time to connect
}

// judge admits a primary that has all that its replicas received. Only the position at the start counts against what was
// received before, because privileged writes since then reuse GTIDs.
//
// A silent replica may have more. The primary then opens if it has what its previous process was last seen with, as after
// a plain crash. It skips GTIDs, so that such a replica can never mistake the new transactions for its own.
func (f restartFacts) judge() restartVerdict {
	v := restartVerdict{position: f.owed.Union(f.received), compared: true}
	silent := strings.Join(f.silent, ", ")
	if f.stranger != "" {
		silent = strings.TrimPrefix(silent+", "+f.stranger, ", ")
	}
	switch {
	case v.position.Err() != nil:
		return restartVerdict{doubt: "what its replicas have received cannot be read: " + v.position.Err().Error()}
	case f.rewound && !v.position.Empty():
		v.lacks = "the data of its last transactions"
	case !f.now.Covers(v.position):
		v.lacks = shortBy(f.now, v.position)
	case !f.atStart.Covers(f.owed):
		v.lacks = shortBy(f.atStart, f.owed)
	case f.unbroken:
		v.admitted = true
	case f.uncopied:
		v.doubt = "its recovery may have committed unacknowledged transactions, and no semi-sync replica has all that it started with"
		f.uncopied = false
		v.complete = f.judge().admitted
		v.uncopied = !f.patient && v.complete
	case len(f.due) > 0 && f.patient:
		v.doubt = "the keepers await the next heartbeat of " + strings.Join(f.due, ", ")
	case silent == "":
		v.admitted, v.skip = true, f.unsure
		if f.wroteAlone && !f.synced && len(f.unchecked) > 0 {
			v.risk = "it wrote in asynchronous fallback without sync_binlog=1, and these proxies are unchecked: " + strings.Join(f.unchecked, ", ")
		}
	case f.wroteAlone && f.synced && f.stranger == "": // R44: a replica gets only what is on the primary's disk
		v.admitted, v.skip = true, true
	case f.patient:
		v.doubt = "the keepers are asking " + silent
	case f.lastSeen.Empty():
		v.doubt = silent + " may have received more, and nothing shows that the primary has kept its last writes"
	case !f.atStart.Covers(f.lastSeen):
		v.doubt = fmt.Sprintf("the primary had %s before its restart, and %s may have received that", position.Text(f.lastSeen), silent)
	default:
		v.admitted, v.skip = true, true
		if len(f.unchecked) > 0 {
			v.risk = fmt.Sprintf("%s may have received more, and these proxies are unchecked: %s", silent, strings.Join(f.unchecked, ", "))
		}
	}
	if lacks := LacksConfirmed(f.confirmed.String(), f.now); v.admitted && !f.unbroken && lacks != "" {
		v.risk = "it lacks " + lacks + ", which clients saw confirmed"
	}
	return v
}

// shortBy describes the transactions that are in the set want and not in the set has. It is empty only if there are none.
func shortBy(has, want gtid.Set) string {
	short := want.Minus(has)
	if short.IsMySQL() {
		return "the transactions " + position.Text(short)
	}
	lacks, err := short.IDs()
	if err != nil {
		return fmt.Sprintf("a position that can be compared (%v)", err)
	}
	var said []string
	for _, id := range lacks {
		said = append(said, fmt.Sprintf("the transactions %d to %d of GTID domain %d", has.Last(id.Domain).Seq+1, id.Seq, id.Domain))
	}
	return strings.Join(said, " and ")
}
