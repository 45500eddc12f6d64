package daemon

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestFloodsAreSummarized(t *testing.T) {
	var out bytes.Buffer
	log, limiter := newLogger("test", hclog.Info, false, &out)
	repeat := func() {
		out.Reset()
		for i := range 200 {
			log.Named("proxy").With("group", i).Warn("no login")
			log.Info("changed")
		}
		log.Warn("something else")
		limiter.summarize()
	}
	for range 2 { // each window starts afresh
		repeat()
		for part, want := range map[string]int{"no login: ": floodLines, "left_out=180": 1, "changed": 200, "something else": 1} {
			if got := strings.Count(out.String(), part); got != want {
				t.Errorf("%q is logged %d times, want %d", part, got, want)
			}
		}
	}
	log.SetLevel(hclog.Debug)
	repeat()
	if strings.Count(out.String(), "no login: ") != 200 {
		t.Error("lines are left out at the level debug")
	}
}
