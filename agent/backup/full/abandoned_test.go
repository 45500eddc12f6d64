package full

import (
	"testing"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
)

// The group returns to 0-1-5 on day 3, and into the abandoned history on day 6. Until day 5, only "a" serves the history between.
func TestExpireKeepsAbandonedHistories(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	backup := func(id, gtid, state string, on int) {
		put(t, a, Manifest{ID: id, GTID: gtid, Provenance: mysql.Provenance{State: state}, Ended: day(on)}, []byte("data"))
	}
	backup("a", "0-1-2", "0-1-2", 1)
	backup("b", "0-1-8", "0-1-8", 2)
	backup("c", "0-91-1000", "0-1-5,0-91-1000", 5)
	backup("d", "0-92-2000", "0-1-9,0-92-2000", 7)
	must(t, history.Rewind{Writer: 91, To: "0-1-5", Abandoned: history.Mark{ServerID: 1, State: "0-1-9", Time: day(3)}}.Put(ctx, a))
	must(t, history.Rewind{Writer: 92, To: "0-1-9", Abandoned: history.Mark{ServerID: 1, State: "0-1-5,0-91-1000", Time: day(6)}}.Put(ctx, a))
	must(t, history.Mark{ServerID: 1, State: "0-1-9,0-92-2000", Time: day(8)}.Put(ctx, a))
	for _, want := range []struct {
		cutoff  int
		backups string
		records int
	}{{4, "abcd", 2}, {5, "bcd", 2}, {7, "d", 0}} {
		must(t, expire(ctx, a, day(want.cutoff)))
		backups, _, err := list(ctx, a)
		must(t, err)
		records, err := a.Store.List(ctx, key(a, "rewinds"))
		must(t, err)
		ids := ""
		for _, m := range backups {
			ids += m.ID
		}
		if ids != want.backups || len(records) != want.records {
			t.Fatalf("day %d: the backups %q and %d records are left", want.cutoff, ids, len(records))
		}
	}
}
