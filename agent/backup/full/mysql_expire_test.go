package full

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

// No backup covers a lost transaction, and its file expires all the same. A file with a needed transaction stays.
func TestLostSetsExpire(t *testing.T) {
	const old, next = "aaaaaaaa-0000-4000-8000-000000000001", "bbbbbbbb-0000-4000-8000-000000000001"
	storage, err := store.Open(store.Config{Location: t.TempDir()})
	must(t, err)
	a, now := backup.Archive{Store: storage, Group: "g"}, time.Now()
	for i, file := range [][2]string{{"", old + ":1-7"}, {old + ":1-5", next + ":1-3"}, {old + ":1-5," + next + ":1-3", next + ":4"}} {
		before, _ := gtid.Parse(file[0])
		own, _ := gtid.Parse(file[1])
		at := now.Add(time.Duration(i-9) * time.Hour)
		must(t, store.PutJSON(t.Context(), storage, fmt.Sprintf("g/binlog/%d/%012d-%012d.json", i, 0, 9), backup.Segment{
			Format: backup.MySQLFormat, Log: fmt.Sprint(i), To: 9, Before: file[0], After: before.Union(own).String(), Archived: at,
			Outline: backup.Run{Set: own, First: at, Last: at}.String(),
		}))
	}
	must(t, history.Mark{ServerID: 2, ServerUUID: next, State: old + ":1-5," + next + ":1-4", Time: now}.Put(t.Context(), a))
	c, err := Load(t.Context(), a, time.Time{})
	must(t, err)
	got := c.expirable(c.Mark.Set(), []Manifest{{GTID: old + ":1-5," + next + ":1-2"}}, now)
	if len(got) != 1 || got[0].Log != "0" {
		t.Errorf("%+v", got)
	}
}
