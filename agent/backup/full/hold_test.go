package full

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/hold"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// threeDays stores the backups b1 to b3, each followed by a binary log.
func threeDays(t *testing.T) (a backup.Archive, backups []Manifest) {
	a = newArchive(t)
	for n := 1; n <= 3; n++ {
		at, next := fmt.Sprint("0-1-", n), fmt.Sprint("0-1-", n+1)
		backups = append(backups, put(t, a, Manifest{ID: fmt.Sprint("b", n), GTID: at, Provenance: mysql.Provenance{State: at}, Ended: day(n)}, []byte("data")))
		s := backup.Segment{Log: fmt.Sprint(n), Server: "db1", ServerID: 1, To: 1, Before: at, After: next,
			FirstGTID: next, LastGTID: next, Transactions: 1, FirstTime: day(n), LastTime: day(n), Archived: day(n)}
		must(t, store.PutJSON(t.Context(), a.Store, key(a, "binlog", s.Log, fmt.Sprintf("%012d-%012d.json", 0, s.To)), s))
	}
	return a, backups
}

func expiryLeaves(t *testing.T, a backup.Archive, wantBackups, wantLogs int) {
	t.Helper()
	must(t, expire(t.Context(), a, day(9)))
	c, err := Load(t.Context(), a, time.Time{})
	if err != nil || len(c.Backups) != wantBackups || len(c.Segments) != wantLogs {
		t.Fatalf("%d backups and %d logs, want %d and %d: %v", len(c.Backups), len(c.Segments), wantBackups, wantLogs, err)
	}
}

func TestHoldStopsExpiry(t *testing.T) {
	a, _ := threeDays(t)
	h := hold.Take(t.Context(), a)
	defer h.Release(t.Context())
	expiryLeaves(t, a, 3, 3)
	h.Narrow(t.Context(), "b2")
	expiryLeaves(t, a, 2, 2)

	holds, err := a.Store.List(t.Context(), hold.Dir(a))
	must(t, err)
	died := time.Now().Add(-hold.Life)
	must(t, os.Chtimes(filepath.Join(a.Store.String(), holds[0].Key), died, died))
	expiryLeaves(t, a, 1, 1)
}

// overtaken lets a restore begin just before a manifest is deleted.
type overtaken struct {
	store.Store
	begin func()
}

func (o overtaken) Delete(ctx context.Context, key string) error {
	if strings.HasSuffix(key, "/full/b1.json") {
		o.begin()
	}
	return o.Store.Delete(ctx, key)
}

func TestHoldDuringExpiry(t *testing.T) {
	a, backups := threeDays(t)
	var h *hold.Hold
	raced := a
	raced.Store = overtaken{a.Store, func() {
		h = hold.Take(t.Context(), a)
		h.Narrow(t.Context(), "b1")
	}}
	expiryLeaves(t, raced, 2, 3)
	expiryLeaves(t, a, 2, 3)
	must(t, sweep(t.Context(), a, time.Now().Add(time.Hour)))
	must(t, backups[0].Verify(t.Context(), a))
	h.Release(t.Context())
	expiryLeaves(t, a, 1, 1)
}
