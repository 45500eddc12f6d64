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
	const segments = 200
	w, l := begin(t)
	l = w.write(l, 1, segments)
	w.chained(1, l, 0, 1)
	w.mark(1, l)
	want := w.outcome(full.Skim, Target{})
	w.archive.Store = distant{w.archive.Store}
	overlaps := func(name string, read func(w *world)) {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			read(&world{T: t, dir: w.dir, archive: w.archive})
			if took := time.Since(began); took == 0 || took > segments/8*time.Second {
				t.Errorf("%s: %d segments took %v", name, segments, took)
			}
		})
	}
	overlaps("verify", func(w *world) {
		_, err := Verify(w.Context(), w.archive)
		w.must(err)
	})
	overlaps("restore", func(w *world) {
		if got := w.outcome(full.Skim, Target{}); got != want {
			w.Errorf("got %v, want %v", got, want)
		}
	})
}
