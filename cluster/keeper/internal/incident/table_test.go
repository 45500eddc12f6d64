package incident

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/finding"
)

func TestEveryKindHasOneRow(t *testing.T) {
	rows := map[finding.Kind]int{}
	for _, c := range classes {
		for _, kind := range c.kinds {
			rows[kind]++
		}
	}
	for _, kind := range finding.Kinds() {
		if rows[kind] != 1 {
			t.Errorf("%s has %d rows in table.go, want one", kind, rows[kind])
		}
	}
}

func TestRowsAreConsistent(t *testing.T) {
	for kind, c := range classByKind {
		for fault, has := range map[string]bool{
			"a cause below it":            slices.ContainsFunc(c.causes, func(cause finding.Kind) bool { return classByKind[cause].rank >= c.rank }),
			"a span, but no work":         c.by == 0 && c.span != whileAway,
			"viaPrimary, but no cause":    c.viaPrimary && len(c.causes) == 0,
			"kept where nothing lowers":   c.kept&^(usuallyNote|usuallyWarning) != 0,
			"hidden only from a receiver": c.hidden&(StandbyMessage|FrozenSiteMessage) != 0,
		} {
			if has {
				t.Errorf("%s: %s", kind, fault)
			}
		}
	}
}

func TestWhatIsNotUrgentAtAStandby(t *testing.T) {
	for s, want := range map[Situation]string{
		StandbyMessage: "agent-silent failover-obstacle group-degraded probe-refused replica-unfit replication-broken role-wrong " +
			"server-down server-hangs source-refused zone-unacknowledged",
		FrozenSiteMessage: "primary-awaited primary-down",
	} {
		var lowered []string
		for _, kind := range finding.Kinds() {
			if f, _ := Weigh(kind.New(""), s); f.Severity != kind.New("").Severity {
				lowered = append(lowered, f.Kind)
			}
		}
		if got := strings.Join(lowered, " "); got != want {
			t.Errorf("lowered are %s, want %s", got, want)
		}
	}
}
