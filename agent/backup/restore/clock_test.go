package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/clock"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// A merged segment is uploaded late, so only its Clock shows a timestamp that is a few seconds off.
func TestCutByTheArchiversClock(t *testing.T) {
	const wild = 6
	for _, shift := range []time.Duration{2 * time.Second, time.Minute, year, -3 * time.Second, -time.Minute, -year} {
		w, l, commits := story(t, wild, shift, 100, 0)
		w.now = w.now.Add(time.Hour)
		key := w.segment(1, l, 0) + ".json"
		var s backup.Segment
		w.must(store.GetJSON(t.Context(), w.archive.Store, "g/"+key, &s))
		s.Clock = clock.Windows{{From: int64(len(l[:wild].file())), To: int64(len(l[:wild+1].file())), After: commits[wild], By: commits[wild].Add(time.Second / 2)}}.String()
		w.put(key, s)
		for i := 3; i < len(l); i++ {
			target := Target{Time: commits[i]}
			w.replays(target, "a", l[2:i])
			misleads := i >= wild && l[wild].Time.Before(target.Time) != (wild < i)
			if text := w.warnings(target); misleads && !strings.Contains(text, l[wild].GTID.String()) {
				t.Errorf("%v, before %s: %q", shift, l[i].GTID, text)
			}
		}
	}
}
