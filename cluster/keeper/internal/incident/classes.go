package incident

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// anchor says to which host a finding belongs.
type anchor uint8

const (
	alone        anchor = iota // to none
	atSubject                  // to its subject's
	atPrimary                  // to that of its group's primary
	atOldPrimary               // to that of the primary before the last failover
	atEitherEnd                // to its subject's or a peer's, whichever is at fault
	atTroubled                 // to its subject's, if that has other trouble
	inGroup                    // to the host of its group that is in most trouble
)

// span says how long work explains a finding.
type span uint8

const (
	whileAway     span = iota // until the subject answers again
	onReturn                  // for returnPause after that
	whileSettling             // until settleTime after that
	untilWhole                // until the deadline
)

// class is a row of the table in table.go. A newer agent's kind has the zero value.
type class struct {
	kinds kinds
	rank  int // of one kind among all

	// Its incident.
	anchor     anchor
	gone       bool  // a server or daemon does not answer
	causes     kinds // the faults that bring it about; they stand higher in the table
	viaPrimary bool  // only the primary's faults do, whatever its own subject
	replicated bool  // replication takes the fault to every server of the group

	// Whether the application can write. A check that knows more sets StopsWrites itself.
	stops        bool
	stopsPrimary bool // only if the subject is the primary
	ofSite       bool // the stop also counts at a site that takes no writes

	// What work explains it.
	by   Work
	span span

	// The situations in which it is left out, is a note, is a warning at most, or is not lowered as other kinds are.
	hidden, note, warning, kept Situation
}

type kinds []finding.Kind

const (
	filling  = Join | Clone
	onServer = ServerStop | filling
	anyWork  = ^Work(0)
)

var classByKind = func() map[finding.Kind]class {
	all := map[finding.Kind]class{}
	for _, c := range classes {
		for _, kind := range c.kinds {
			c.rank = len(all)
			all[kind] = c
		}
	}
	return all
}()

func classOf(f api.Finding) class { return classByKind[finding.Kind(f.Kind)] }

// stopsWrites reports whether the application cannot write because of f. found says so of a main site. The applications of a standby
// or a frozen site write elsewhere.
func (g Group) stopsWrites(f api.Finding, found bool) bool {
	c := classOf(f)
	if g.WritesElsewhere && !c.ofSite {
		return false
	}
	return found || c.stopsPrimary && f.Subject == g.Primary
}
