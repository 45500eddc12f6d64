package full

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// lockedParts refuses to delete the parts of backups until it is opened.
type lockedParts struct {
	store.Store
	open atomic.Bool
}

func (l *lockedParts) Delete(ctx context.Context, key string) error {
	if strings.Contains(key, "/parts/") && !l.open.Load() {
		return store.ErrDenied
	}
	return l.Store.Delete(ctx, key)
}

func TestFailedExpiryIsReportedAndRepeated(t *testing.T) {
	a, _ := threeDays(t)
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(day(9)))
		storage := &lockedParts{Store: a.Store}
		b, err := New(Config{Dir: t.TempDir(), Retention: time.Hour, Logger: hclog.NewNullLogger()})
		must(t, err)
		go b.clean(t.Context())
		b.cleanup <- backup.Archive{Store: storage, Group: a.Group}
		synctest.Wait()
		if b.Audit().Expiry != "" {
			t.Error("a single failure is reported")
		}
		<-time.After(time.Minute)
		if !strings.Contains(b.Audit().Expiry, "denies access") {
			t.Errorf("after a minute: %+v", b.Audit())
		}
		storage.open.Store(true)
		<-time.After(lastRepeat)
		if parts, err := a.Store.List(t.Context(), key(a, "parts")); err != nil || len(parts) != 1 || b.Audit().Expiry != "" {
			t.Errorf("%v, %v, %+v", parts, err, b.Audit())
		}
	})
}

func TestTheCountIsWhatAnExpiryRemoves(t *testing.T) {
	for n, want := range []int{0, 0, 1, 2} {
		a, _ := threeDays(t)
		cutoff := day(n).Add(time.Hour)
		before, err := CountExpiry(t.Context(), a, cutoff)
		must(t, err)
		must(t, expire(t.Context(), a, cutoff))
		after, err := CountExpiry(t.Context(), a, cutoff)
		if err != nil || before.Backups != 3 || before.Expired != want || after.Backups != 3-want {
			t.Errorf("day %d: %+v, and then %+v, %v", n, before, after, err)
		}
	}
}
