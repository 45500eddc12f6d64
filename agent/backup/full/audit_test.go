package full

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

type unmounted struct{ store.Store }

func (unmounted) List(context.Context, string) ([]store.Object, error) {
	return nil, errors.New("not mounted")
}

func TestAudit(t *testing.T) {
	a, now, au := newArchive(t), day(1), &auditor{every: time.Hour}
	gtid := func(seq int) string { return fmt.Sprint("0-1-", seq) }
	segment := func(after, through int) {
		s := backup.Segment{Log: fmt.Sprint(after), Server: "db1", ServerID: 1, To: 1, Before: gtid(after), After: gtid(through),
			FirstGTID: gtid(after + 1), LastGTID: gtid(through), Transactions: through - after, FirstTime: now, LastTime: now, Archived: now}
		must(t, store.PutJSON(t.Context(), a.Store, key(a, "binlog", s.Log, fmt.Sprintf("%012d-%012d.json", 0, s.To)), s))
		must(t, a.Store.Put(t.Context(), key(a, "binlog", s.Log, fmt.Sprintf("%012d-%012d.zst", 0, s.To)), strings.NewReader("")))
	}
	backUp := func(seq int) {
		put(t, a, Manifest{ID: fmt.Sprint("b", seq), GTID: gtid(seq), Provenance: mysql.Provenance{State: gtid(seq)}, Ended: now}, []byte("data"))
	}
	after := func(d time.Duration, a backup.Archive) api.Archive {
		now = now.Add(d)
		au.round(t.Context(), a, now)
		return au.report(now)
	}
	want := func(what string, got, want api.Archive) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: %+v, want %+v", what, got, want)
		}
	}
	want("an empty storage", after(0, a), api.Archive{NoBackup: true})
	backUp(2)
	segment(1, 5)
	want("a new backup", after(0, a), api.Archive{})
	segment(7, 9)
	want("a gap that no server has announced", after(0, a), api.Archive{})
	au.again = true
	want("a gap that was seen once", after(0, a), api.Archive{})
	if got := after(listInterval, a); !strings.Contains(got.Gap, `b2 have a gap after "0-1-5"`) {
		t.Fatalf("a gap that was seen twice: %+v", got)
	}
	backUp(8)
	want("a backup after the gap", after(0, a), api.Archive{})
	want("two missed backups", after(3*time.Hour, a), api.Archive{OverdueMS: 3 * time.Hour.Milliseconds()})
	backUp(9)
	want("another backup", after(0, a), api.Archive{})
	away := backup.Archive{Store: unmounted{a.Store}, Group: a.Group}
	want("a short outage", after(listInterval, away), api.Archive{})
	want("a long outage", after(unreadAfter, away), api.Archive{Unread: "not mounted"})
	want("its end", after(listInterval, a), api.Archive{})

	segment(9, 11)
	for _, loss := range [][2]string{
		{fmt.Sprintf("binlog/9/%012d-%012d.zst", 0, 1), `gap after "0-1-9"`}, {"parts/b9/00000000", "parts are missing"}, {"full", "b9 is gone"},
	} {
		must(t, os.RemoveAll(filepath.Join(a.Store.String(), key(a, loss[0]))))
		after(auditInterval, a)
		if got := after(auditInterval, a); !strings.Contains(got.Gap, loss[1]) {
			t.Fatalf("without %s: %+v", loss[0], got)
		}
	}
	backUp(11)
	want("a backup after the loss", after(0, a), api.Archive{})
}
