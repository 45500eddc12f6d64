package full

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// glacier lists every object as cold, and may refuse to read the parts.
type glacier struct {
	store.Store
	offline bool
}

func (g glacier) List(ctx context.Context, dir string) ([]store.Object, error) {
	objects, err := g.Store.List(ctx, dir)
	for i := range objects {
		objects[i].ColdClass = "GLACIER"
	}
	return objects, err
}

func (g glacier) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if g.offline && strings.Contains(key, "/parts/") {
		return nil, store.ErrCold
	}
	return g.Store.Get(ctx, key)
}

func TestAuditOfColdParts(t *testing.T) {
	a, now, au := newArchive(t), day(1), &auditor{}
	put(t, a, Manifest{ID: "b", GTID: "0-1-2", Provenance: mysql.Provenance{State: "0-1-2"}, Ended: now}, []byte("data"))
	for _, offline := range []bool{true, false} {
		for range 2 {
			now = now.Add(auditInterval)
			au.round(t.Context(), backup.Archive{Store: glacier{a.Store, offline}, Group: a.Group}, now)
		}
		if got := au.report(now); strings.Contains(got.Gap, "GLACIER") != offline || got.Unread != "" || got.NoBackup {
			t.Errorf("offline %t: %+v", offline, got)
		}
	}
}
