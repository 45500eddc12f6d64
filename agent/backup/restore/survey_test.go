package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
)

func TestSurveySeesAStandstill(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l[:5], 0)
	for name, c := range map[string]struct {
		primary  log
		archived time.Time
		want     bool
	}{
		"no continuous mode": {l, time.Time{}, false},
		"a moment behind":    {l, w.now.Add(-time.Second), false},
		"stood still":        {l, w.now.Add(-2 * standstill), true},
		"nothing is missing": {l[:5], w.now.Add(-2 * standstill), false},
	} {
		w.put("primary.json", history.Mark{ServerID: 1, State: c.primary.state(), Time: w.now, Archived: c.archived})
		s, err := List(t.Context(), w.archive)
		if err != nil || strings.Contains(strings.Join(s.Problems, ""), "stood still") != c.want {
			t.Errorf("%s: %q, %v", name, s.Problems, err)
		}
	}
}
