package clock

import (
	"testing"
	"time"
)

func TestJoinedWindowsStayTrue(t *testing.T) {
	var all Windows
	for i := range int64(4 * maxWindows) {
		all = append(all, Window{100 * i, 100*i + 50, time.Unix(i, 0), time.Unix(i+1, 0)})
	}
	joined := Parse(all.String())
	if len(joined) != maxWindows {
		t.Fatalf("%d windows", len(joined))
	}
	for _, w := range all {
		if got := joined.Of(w.To); got == nil || got.After.After(w.After) || got.By.Before(w.By) || got.By.Sub(got.After) > 8*time.Second {
			t.Fatalf("%v became %v", w, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("0-400@0-1700000000000 400-900@1700000000000-1700000001000 9-3@x")
	f.Fuzz(func(t *testing.T, text string) {
		if list := Parse(text); len(list) <= maxWindows && Parse(list.String()).String() != list.String() {
			t.Errorf("%q changes when it is read again", list)
		}
	})
}
