package tasks

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

func TestGapStartsABackup(t *testing.T) {
	gap := on("a", func(s *server) { s.Archive.Gap, s.Archive.GapAgeMS = "after 0-1-5", time.Minute.Milliseconds() })
	tried := func(ago time.Duration) change {
		return all(had("b", fsm.TaskBackup, fsm.TaskFailed, ago), func(v *view) { v.tasks[len(v.tasks)-1].By = byGap })
	}
	for _, d := range []decision{
		{"no gap", all(), ""},
		{"a gap", gap, "b"},
		{"no replica", all(gap, on("bc", dead)), "a"},
		{"an old report", all(gap, on("a", silent)), ""},
		{"maintenance", all(gap, maintenance), ""},
		{"a switch", all(gap, switching), ""},
		{"a running backup", all(gap, had("c", fsm.TaskBackup, fsm.TaskRunning, 0)), ""},
		{"a backup after the audit", all(gap, had("c", fsm.TaskBackup, fsm.TaskDone, time.Second)), ""},
		{"a backup before the audit", all(gap, had("c", fsm.TaskBackup, fsm.TaskDone, 2*time.Minute)), "b"},
		{"a first failure just now", all(gap, tried(retryPause-time.Second)), ""},
		{"a first failure", all(gap, tried(retryPause)), "b"},
		{"a recent second failure", all(gap, tried(gapPause-time.Second), tried(time.Hour)), ""},
		{"an older second failure", all(gap, tried(gapPause), tried(time.Hour)), "b"},
		{"three failures", all(gap, tried(gapPause), tried(time.Hour), tried(2*time.Hour)), ""},
	} {
		if got := night(d.change).gapSource(); got != d.want {
			t.Errorf("%s: %q, want %q", d.name, got, d.want)
		}
	}
}
