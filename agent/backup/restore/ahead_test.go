package restore

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// distant takes a second to open a segment's data.
type distant struct{ store.Store }

func (d distant) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if strings.HasSuffix(key, ".zst") {
		time.Sleep(time.Second)
	}
	return d.Store.Get(ctx, key)
}

func TestSegmentsAreReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segments = 200
		w, l := begin(t)
		l = w.write(l, 1, segments)
		w.chained(1, l, 0, 1)
		w.mark(1, l)
		want := w.outcome(full.Skim, Target{})
		w.archive.Store = distant{w.archive.Store}
		for name, read := range map[string]func(){
			"restore": func() {
				if got := w.outcome(full.Skim, Target{}); got != want {
					t.Errorf("got %v, want %v", got, want)
				}
			},
			"verify": func() { _, err := Verify(t.Context(), w.archive); w.must(err) },
		} {
			began := time.Now()
			read()
			if took := time.Since(began); took == 0 || took > segments/4*time.Second {
				t.Errorf("%s: %d segments took %v", name, segments, took)
			} else {
				t.Logf("%s: %v", name, took)
			}
		}
	})
}
