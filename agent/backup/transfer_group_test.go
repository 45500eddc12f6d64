package backup

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// lateFailure refuses one object, after the other uploads have gone as far as they can.
type lateFailure struct {
	store.Store
	key string
}

func (s lateFailure) Put(ctx context.Context, key string, r io.Reader) error {
	if key != s.key {
		return s.Store.Put(ctx, key, r)
	}
	synctest.Wait()
	return store.ErrFull
}

func TestFailedLaneLeavesNoHole(t *testing.T) {
	for _, suffix := range []string{dataSuffix, manifestSuffix} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			all, storage := r.segments, r.Store
			upload := func(to store.Store, want error) {
				r.Store = to
				r.restart(r.data)
				r.file.segmentSize = 1
				r.is(r.extend(t.Context(), r.file, jobWidth), want)
			}
			r.Group = "again"
			upload(lateFailure{storage, r.key(all[4].span(), suffix)}, store.ErrFull)
			r.stock(4)
			upload(storage, nil)
			r.is(r.verifyAll(t.Context(), r.file, jobWidth), nil)
			r.stock(len(all))
		})
	}
}

func TestShrunkFileReplacesNoSegment(t *testing.T) {
	r := newRig(t)
	s := r.segments[4]
	r.is(os.Truncate(r.file.Name(), s.From), nil)
	if _, err := r.put(t.Context(), r.file, s); err == nil {
		t.Error("half a segment is stored")
	}
	r.stock(len(r.segments))
}

func TestEqual(t *testing.T) {
	object := strings.Repeat("x", 2*chunkSize)
	for _, file := range []string{object, object[1:], object + "x", object[1:] + "y", ""} {
		if same, err := equal(strings.NewReader(object), strings.NewReader(file)); err != nil || same != (file == object) {
			t.Errorf("a file of %d bytes: %t, %v", len(file), same, err)
		}
	}
}
