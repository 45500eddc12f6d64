package ahead

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

const roundTrip = 100 * time.Millisecond

// distant answers late. An object's content is its key.
type distant struct {
	store.Store
	gets, open atomic.Int32
}

type body struct {
	io.Reader
	from *distant
}

func (b body) Close() error { b.from.open.Add(-1); return nil }

func (d *distant) Get(_ context.Context, key string) (io.ReadCloser, error) {
	d.gets.Add(1)
	time.Sleep(roundTrip)
	var content io.Reader = strings.NewReader(key)
	switch key {
	case "missing":
		return nil, store.ErrNotFound
	case "cut":
		content = io.MultiReader(content, iotest.ErrReader(store.ErrUnavailable))
	}
	d.open.Add(1)
	return body{content, d}, nil
}

func read(t *testing.T, s *Store, key string, want error) {
	t.Helper()
	got := []byte(key)
	r, err := s.Get(t.Context(), key)
	if err == nil {
		got, err = io.ReadAll(r)
		r.Close()
	}
	if string(got) != key || !errors.Is(err, want) {
		t.Errorf("%s: %q, %v", key, got, err)
	}
}

func objects(n int, size int64) (list []store.Object) {
	for i := range n {
		list = append(list, store.Object{Key: fmt.Sprint("object", i), Size: size})
	}
	return list
}

func TestRoundTripsOverlap(t *testing.T) {
	for size, rounds := range map[int64]time.Duration{2: 48 / maxObjects, 100: 48 / maxObjects, 1 << 30: 48 / (maxBytes / maxHead)} {
		synctest.Test(t, func(t *testing.T) {
			from, list, began := new(distant), objects(48, size), time.Now()
			s := New(t.Context(), from, list)
			defer s.Stop()
			for _, o := range list {
				read(t, s, o.Key, nil)
			}
			if took := time.Since(began); took != rounds*roundTrip || from.gets.Load() != 48 {
				t.Errorf("objects of %d bytes: %d requests in %v", size, from.gets.Load(), took)
			}
		})
	}
}

func TestReaderLeavesTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := new(distant)
		s := New(t.Context(), from, append([]store.Object{{Key: "missing"}, {Key: "cut", Size: 100}}, objects(99, 100)...))
		read(t, s, "missing", store.ErrNotFound)
		read(t, s, "cut", store.ErrUnavailable)
		for _, key := range []string{"object3", "object3", "object1", "unlisted", "object60"} {
			read(t, s, key, nil)
		}
		s.Stop()
		if from.open.Load() != 0 {
			t.Errorf("%d objects are still open", from.open.Load())
		}
	})
}
