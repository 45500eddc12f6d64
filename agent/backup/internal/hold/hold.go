package hold

import (
	"context"
	"crypto/rand"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// Life outlasts an outage of the storage, during which a restore can renew nothing.
	Life = time.Hour

	renewal      = time.Minute
	writeTimeout = 5 * time.Second
)

// Dir returns the directory of an archive's holds.
func Dir(a backup.Archive) string { return store.Name(a.Group) + "/holds" }

// Hold is one restore's lease.
type Hold struct {
	archive backup.Archive
	token   string
	stop    context.CancelFunc
	renewer sync.WaitGroup

	mu      sync.Mutex
	key     string
	renewed time.Time // zero: never
	failure error     // of the last write
}

// Take holds everything until Narrow or Release. A storage that refuses the hold is no error: see Err.
func Take(ctx context.Context, a backup.Archive) *Hold {
	h := &Hold{archive: a, token: path.Join(Dir(a), rand.Text())}
	ctx, h.stop = context.WithCancel(ctx)
	h.write(ctx, h.token)
	h.renewer.Go(func() {
		for wait.Sleep(ctx, renewal) {
			h.write(ctx, "")
		}
	})
	return h
}

// Narrow lets the backups before id expire.
func (h *Hold) Narrow(ctx context.Context, id string) { h.write(ctx, h.token+"."+id) }

// write moves the hold to key, or renews it if key is empty. After a failure the wider hold stays.
func (h *Hold) write(ctx context.Context, key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	ctx, cancel := context.WithTimeout(progress.Ignore(ctx), writeTimeout)
	defer cancel()
	old, began := h.key, time.Now()
	if key != "" {
		h.key = key
	}
	if h.failure = h.archive.Store.Put(ctx, h.key, strings.NewReader("")); h.failure != nil {
		return
	}
	h.renewed = began
	if old != h.key && old != "" {
		_ = h.archive.Store.Delete(ctx, old) // Release tries again
	}
}

// Err returns why the backup may expire now, or nil.
func (h *Hold) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.renewed) < Life {
		return nil
	}
	return h.failure
}

// Release ends the hold, even after the end of ctx. A hold that cannot be deleted lapses.
func (h *Hold) Release(ctx context.Context) {
	h.stop()
	h.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	_ = h.archive.Store.Delete(ctx, h.key)
	if h.key != h.token {
		_ = h.archive.Store.Delete(ctx, h.token)
	}
}

// Live returns the ids of the held backups, and deletes the holds that have lapsed. The empty id holds everything.
func Live(ctx context.Context, a backup.Archive) (ids []string, _ error) {
	objects, err := a.Store.List(ctx, Dir(a))
	for _, o := range objects {
		if _, id, _ := strings.Cut(path.Base(o.Key), "."); time.Since(o.Modified) < Life {
			ids = append(ids, id)
		} else {
			_ = a.Store.Delete(ctx, o.Key) // it holds nothing if it stays
		}
	}
	return ids, err
}
