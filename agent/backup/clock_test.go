package backup

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/internal/clock"
)

func TestClockOnlyWhereTimestampsDisagree(t *testing.T) {
	now := time.Unix(1000, 0)
	last := look{"0-1-5", now.Add(-time.Second)}
	for _, c := range []struct {
		before, after string
		stamp         int64
		want          string
	}{
		{"0-1-5", "0-1-6", 1000, ""}, {"0-1-5", "0-1-6", 998, ""},
		{"0-1-5", "0-1-6", 1001, "4-9@999000-1000000"}, {"0-1-5", "0-1-6", 997, "4-9@999000-1000000"},
		{"0-1-5", "0-1-5,0-2-6", 900, ""},                                      // a replica lags
		{"0-1-2", "0-1-6", 900, ""}, {"0-1-2", "0-1-6", 1001, "4-9@0-1000000"}, // uploaded again
	} {
		s := Segment{ServerID: 1, From: 4, To: 9, Before: c.before, After: c.after, FirstTime: time.Unix(c.stamp, 0), LastTime: time.Unix(c.stamp, 0)}
		if got := last.clockOf(s, now); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestClockSurvivesMergeAndRepair(t *testing.T) {
	r := newRig(t)
	s := &r.segments[3]
	s.Clock = clock.Windows{{From: s.From, To: s.To, By: time.Unix(1000, 0)}}.String()
	want := joinClocks(r.segments)
	r.is(r.mergeFrom(t.Context(), r.file, 0), nil)
	r.restart(r.data)
	r.spoil(r.segments[0], dataSuffix)
	if got := r.stock(1)[0].Clock; got != want || got == "" {
		t.Errorf("got %q, want %q", got, want)
	}
}
