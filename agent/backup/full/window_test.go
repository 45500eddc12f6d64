package full

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// distant is a storage that forgets its objects. cost gives a request's duration from the number of running requests.
type distant struct {
	store.Store
	cost    func(running int32) time.Duration
	refuses string // a key
	running atomic.Int32
}

func (d *distant) Put(_ context.Context, key string, _ io.Reader) error {
	defer d.running.Add(-1)
	time.Sleep(d.cost(d.running.Add(1)))
	if key == d.refuses {
		return store.ErrDenied
	}
	return nil
}

func (d *distant) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader([]byte(key))), d.Put(ctx, key, nil)
}

func roundTrip(int32) time.Duration { return 100 * time.Millisecond }

// upload returns the longest wait of a write.
func upload(t *testing.T, to *distant, parts int) (longest time.Duration, err error) {
	w, err := newPartWriter(t.Context(), backup.Archive{Store: to, Group: "g"}, &Manifest{ID: "x"})
	must(t, err)
	defer w.close()
	part := make([]byte, partSize)
	for range parts {
		began := time.Now()
		if _, err := w.Write(part); err != nil {
			return 0, err
		}
		longest = max(longest, time.Since(began))
	}
	return longest, w.flush()
}

func TestUploadsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := upload(t, &distant{cost: roundTrip}, 25)
		if took := time.Since(began); err != nil || took > 5*roundTrip(0) {
			t.Errorf("25 parts took %v: %v", took, err)
		}
	})
}

func TestThinLineIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := func(running int32) time.Duration { return time.Duration(running) * 900 * time.Millisecond }
		if longest, err := upload(t, &distant{cost: shared}, 25); err != nil || longest >= lockedStall {
			t.Errorf("a write waited %v: %v", longest, err)
		}
	})
}

func TestFailedUploadEndsTheBackup(t *testing.T) {
	for _, key := range []string{"g/parts/x/00000001", "g/parts/x/00000004"} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := upload(t, &distant{cost: roundTrip, refuses: key}, 5); !errors.Is(err, store.ErrDenied) {
				t.Errorf("%s: %v", key, err)
			}
		})
	}
}

func TestDownloadsKeepTheirOrderAndShareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parts = 100
		a := backup.Archive{Store: &distant{cost: func(running int32) time.Duration { return roundTrip(0) / time.Duration(running) }}, Group: "g"}
		var want []byte
		for n := range parts {
			want = append(want, partKey(a, "x", n)...)
		}
		for _, buffers := range []int{ownBuffers + sharedBuffers, ownBuffers} {
			r, err := newPartReader(t.Context(), a, Manifest{ID: "x", Parts: parts})
			must(t, err)
			defer r.close()
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) || r.buffers != buffers {
				t.Errorf("with %d buffers: %.80s, %v", r.buffers, got, err)
			}
		}
	})
	if n := borrowed.Load(); n != 0 {
		t.Errorf("%d buffers are still borrowed", n)
	}
}
