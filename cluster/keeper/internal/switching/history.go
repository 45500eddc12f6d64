package switching

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
)

// note records the start of the outage in the Detail of a check.
func (o Outage) note(now time.Time) string { return phrase.DownSince(now.Add(-o.Length), o.Dated) }

// DownSince returns when the outage began that a failover ends, or the zero time if the primary worked or the record does not say.
// A failover that supersedes another continues that one's outage.
func DownSince(state *fsm.State, s *fsm.Switch) (since time.Time, dated bool) {
	for ; s != nil; s = state.Switch(s.Supersedes) {
		for _, c := range s.Checks {
			if c.Rule != ruleGone && c.Rule != ruleDeclared {
				continue
			}
			if at, exact, ok := phrase.ParseDownSince(c.Detail); ok {
				since, dated = at, exact
			}
		}
	}
	return since, dated
}

// Choice returns why a failover has promoted its new primary, or "" before its commit point.
func Choice(s *fsm.Switch) string {
	for _, c := range slices.Backward(s.Checks) {
		if why, chosen := phrase.ParseChosen(c.Detail, s.ToAddress); chosen && c.Rule == ruleChoice && s.Committed() {
			return why
		}
	}
	return ""
}
