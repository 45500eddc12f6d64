package switching

import (
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// A failover records the start of its outage in the text of a check. A field of its own would need a feature level, and a
// failover must work at every level.
const (
	downSince = "down since "
	orEarlier = " or earlier"
)

func (o Outage) note(now time.Time) string {
	text := downSince + now.Add(-o.Length).UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
	if !o.Dated {
		text += orEarlier
	}
	return text
}

// DownSince returns when the outage began that a failover ends, or the zero time if the primary worked or the record does not say.
// A failover that supersedes another continues that one's outage.
func DownSince(state *fsm.State, s *fsm.Switch) (since time.Time, dated bool) {
	for ; s != nil; s = state.Switch(s.Supersedes) {
		for _, c := range s.Checks {
			_, text, _ := strings.Cut(c.Detail, downSince)
			text, vague := strings.CutSuffix(text, orEarlier)
			if at, err := time.Parse(time.RFC3339Nano, text); err == nil && (c.Rule == ruleGone || c.Rule == ruleDeclared) {
				since, dated = at, !vague
			}
		}
	}
	return since, dated
}

// Choice returns why a failover has promoted its new primary, or "" before its commit point.
func Choice(s *fsm.Switch) string {
	for _, c := range slices.Backward(s.Checks) {
		if why, chosen := strings.CutPrefix(c.Detail, s.ToAddress+": "); chosen && c.Rule == ruleChoice && s.Committed() {
			return why
		}
	}
	return ""
}
