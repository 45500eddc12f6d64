package digest

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

func run(t *Table, group, text string, x Sample) { t.Record(t.Find(group, []byte(text), Mode{}), &x) }

// everything reads all pages.
func everything(t *Table) (all []Row, displaced Figures) {
	for from := 0; ; {
		rows, rest, next := t.Page(from, 100)
		all = append(all, rows...)
		displaced.add(rest)
		from = next
		if next == 0 {
			return all, displaced
		}
	}
}

func TestFigures(t *testing.T) {
	table := NewTable()
	run(table, "a", "SELECT 1", Sample{Took: time.Millisecond, Rows: 2, User: "u"})
	run(table, "a", "select 2", Sample{Took: 2 * time.Minute, Affected: 3, Failed: true, User: "v", Database: "d"})
	run(table, "b", "SELECT 3", Sample{Kind: Write})
	rows, _ := everything(table)
	if len(rows) != 2 || rows[0].ID != rows[1].ID || rows[0].ID != NewTable().Find("c", []byte("SELECT 4"), Mode{}).ID {
		t.Fatalf("one shape in two host groups gives %+v", rows)
	}
	want := Figures{Calls: 2, Errors: 1, Rows: 2, Affected: 3, Total: 2*time.Minute + time.Millisecond, Max: 2 * time.Minute}
	for _, r := range rows {
		if r.Group == "a" && (r.Figures != want || r.User != "v" || r.Database != "d") {
			t.Errorf("%+v, want %+v", r, want)
		}
	}
	counts := map[string]uint64{}
	for _, h := range table.Histograms() {
		counts[h.Group+" "+h.Kind.String()] = h.Count
		if h.Group == "a" && h.Kind == Read && (h.Buckets[0.0005] != 0 || h.Buckets[0.001] != 1 || h.Buckets[60] != 1 || h.Seconds != 120.001) {
			t.Errorf("%+v", h)
		}
	}
	if got := fmt.Sprint(counts); got != "map[a other:0 a read:2 a write:0 b other:0 b read:0 b write:1]" {
		t.Error(got)
	}
}

// TestLongStatementsDiffer: two statements that differ only where their text is not shown have their own rows.
func TestLongStatementsDiffer(t *testing.T) {
	table, columns := NewTable(), strings.Repeat("some_column, ", 100)
	a := table.Find("g", []byte("SELECT "+columns+"a, "+columns+"z FROM t WHERE id=1"), Mode{})
	b := table.Find("g", []byte("SELECT "+columns+"b, "+columns+"z FROM t WHERE id=1"), Mode{})
	if a.ID == b.ID || a.Text != b.Text || !strings.HasSuffix(a.Text, "from t where id = ?") {
		t.Errorf("%+v\n%+v", a, b)
	}
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestAMillionStatements: memory stays fixed, the totals stay exact, and frequent statements keep their figures.
func TestAMillionStatements(t *testing.T) {
	if testing.Short() {
		t.Skip("floods the table: runs without -short")
	}
	each := 250_000
	if raceDetector {
		each /= 10
	}
	before, table := heap(), NewTable()
	var clients sync.WaitGroup
	for c := range 4 {
		clients.Go(func() {
			for i := range each {
				if i%100 == 0 {
					run(table, "g", "SELECT frequent FROM t", Sample{Took: time.Second})
				}
				run(table, "g", "SELECT a FROM t"+strconv.Itoa(c*each+i), Sample{Took: time.Millisecond})
			}
		})
	}
	clients.Wait()
	if grown := heap() - before; grown > 4<<20 {
		t.Errorf("the table takes %d bytes", grown)
	}
	rows, sum := everything(table)
	var frequent uint64
	for _, r := range rows {
		sum.add(r.Figures)
		if r.Text == "select frequent from t" {
			frequent = r.Calls
		}
	}
	if len(rows) != Size || frequent != uint64(4*each/100) || sum.Calls != uint64(4*each)+frequent {
		t.Errorf("%d rows, %d calls of the frequent statement, %d in all", len(rows), frequent, sum.Calls)
	}
}

// TestNewcomersGetIn: a table full of heavy statements still finds the one that is heavy now.
func TestNewcomersGetIn(t *testing.T) {
	table := NewTable()
	for i := range 4 * Size {
		run(table, "g", "SELECT old"+strconv.Itoa(i), Sample{Took: time.Hour})
	}
	for i := range 20_000 {
		run(table, "g", "SELECT new", Sample{Took: time.Second})
		run(table, "g", "SELECT noise"+strconv.Itoa(i), Sample{})
	}
	rows, _ := everything(table)
	for _, r := range rows {
		if r.Text == "select new" && r.Calls > 10_000 {
			return
		}
	}
	t.Error("the new statement has no row with most of its calls")
}

func TestKnownShapesAllocateNothing(t *testing.T) {
	if raceDetector {
		return // its sync.Pool drops buffers
	}
	table, text := NewTable(), []byte("SELECT c FROM t WHERE id IN (1,2)")
	if n := testing.AllocsPerRun(100, func() { table.Record(table.Find("g", text, Mode{}), &Sample{}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkPointSelect(b *testing.B) {
	table, text := NewTable(), []byte("SELECT c FROM sbtest1 WHERE id=50123")
	for b.Loop() {
		table.Record(table.Find("orders", text, Mode{}), &Sample{Took: 200 * time.Microsecond})
	}
}
