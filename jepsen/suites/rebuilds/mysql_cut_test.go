package rebuilds

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/wait"
)

var crashes = flag.Int("crashes", 30, "how often TestMySQLCrashes kills the primary")

// restart starts a crashed server as its service does, once the agent agrees.
func (h *host) restart() {
	h.Helper()
	h.await(func() error { return h.agent.Probe(h.Context(), "/startz") })
	h.must(h.db.Start(h.Context()))
	h.db.ExpectEnd()
}

func (s *scene) failOverTo(h *host) {
	s.Helper()
	s.await(func() error { return s.switchover("--failover", "--to", h.index) })
	h.shows("SELECT @@read_only", "0")
}

// cutEvent waits for an event about a cut that has the text.
func (s *scene) cutEvent(text string) {
	s.Helper()
	s.await(func() error {
		out, err := s.fleet.Ctl(s.Context(), "events", "--request", "BinlogCut", "-o", "json")
		return expect(err == nil && strings.Contains(out, text), "no event says %q: %s, %v", text, out, err)
	})
}

// savedStranded runs the command in the note of a saved copy.
func (h *host) savedStranded(pattern string) {
	h.Helper()
	h.sh(`cd %s/agent/errant/%s; PATH=%s:$PATH; eval "$(sed -n 's/^show them: //p' errant.txt)" | grep "'stranded'"`,
		h.name, pattern, filepath.Dir(testkit.MySQLProgram("mysqlbinlog")))
}

// cutsAndRejoins crashes the primary while a commit waits, and fails over to b (R45). The old primary's agent is killed too.
func (s *scene) cutsAndRejoins(old, b, c *host) {
	uuid, release := old.value("SELECT @@server_uuid"), s.strand(old, insertStranded, b, c)
	s.must(old.db.Kill())
	s.must(old.agent.Kill())
	release()
	s.must(old.agent.Start(s.Context()))
	s.failOverTo(b)
	old.restart()
	s.settled(b)
	s.must(expect(old.value("SELECT @@server_uuid") == uuid, "the old primary was cloned"))
	old.savedStranded("cut-*")
	old.hasOnlyDeclaredFiles()
	s.switchTo(old)
	old.sql("INSERT INTO app.t (v) VALUES ('reuses the GTID')")
	old.shows("SELECT COUNT(*) FROM app.t WHERE v='stranded'", "0")
	s.sameRows(old, b, c)
	s.settled(old)
}

// R45 in the cases that need a clone, or the end of a lease.
func TestMySQLCutFaults(t *testing.T) {
	onlyLong(t)
	s, a, b, c := newMySQLGroup(t)
	s.run("the host returns after a second failover", func() {
		uuid, release := a.value("SELECT @@server_uuid"), s.strand(a, insertStranded, b, c)
		s.must(a.agent.Kill())
		s.must(a.db.Kill())
		release()
		s.failOverTo(b)
		b.sql("INSERT INTO app.t (v) VALUES ('second primary')")
		s.sameRows(b, c)
		s.must(s.fleet.AwaitDryRun(s.Context(), "orders", "--failover", "--to", c.index))
		second, release := b.value("SELECT @@server_uuid"), s.strand(b, insertStranded, c)
		s.must(b.db.Kill())
		release()
		s.failOverTo(c)
		s.must(a.agent.Start(s.Context()))
		a.restart()
		b.restart()
		s.settled(c)
		s.cutEvent("InnoDB has rolled back " + uuid)
		s.must(expect(a.value("SELECT @@server_uuid") == uuid, "the old primary was cloned"))
		s.cutEvent("InnoDB has rolled back " + second)
		s.must(expect(b.value("SELECT @@server_uuid") != second, "the absent server might have had the cut GTID"))
		s.sameRows(c, a, b)
	})
	s.run("a commit was released while the agent did not look", func() {
		release := s.strand(c, insertStranded, a, b)
		s.must(c.agent.Pause(s.Context()))
		c.sql("SET GLOBAL rpl_semi_sync_source_enabled=0")
		c.shows("SELECT COUNT(*) FROM app.t WHERE v='stranded'", "1")
		c.sql("FLUSH LOCAL ENGINE LOGS")
		s.must(c.db.Kill())
		s.must(c.agent.Resume())
		release()
		s.failOverTo(a)
		c.restart()
		c.ends("done")
		s.settled(a)
		s.cutEvent("InnoDB has committed")
		c.savedStranded("cut-*")
		s.sameRows(a, b, c)
	})
}

// R45: crashes under InnoDB writes cost no clone and no acknowledged row. Each server asks to start at once after its crash.
func TestMySQLCrashes(t *testing.T) {
	onlyLong(t)
	s, primary, _, _ := newMySQLGroup(t)
	primary.sql("GRANT ALL ON app.* TO app")
	s.configure("auto_ack_after: 0")
	load, clones := s.startLedger(), 0
	for i := range *crashes {
		s.must(s.fleet.AwaitDryRun(s.Context(), "orders", "--failover"))
		goal := load.count() + 200
		s.await(func() error { return expect(load.count() >= goal, "the writes stand still") })
		old := primary
		table, err := os.Open(filepath.Join(old.db.DataDir(), "app", "t.ibd")) // a clone replaces this file
		s.must(err)
		s.must(old.db.Kill())
		old.restart()
		primary = s.writable()
		s.must(expect(primary != old, "crash %d has caused no failover", i+1))
		s.settled(primary)
		if s.replaced(table) {
			clones++
		}
	}
	acknowledged := load.stop()
	cuts, err := filepath.Glob(s.path("db*", "agent", "errant", "cut-*", "rolled-back"))
	s.must(err)
	t.Logf("%d crashes, %d cuts, %d clones, %d acknowledged rows", *crashes, len(cuts), clones, len(acknowledged))
	s.sameRows(primary, slices.DeleteFunc(slices.Clone(s.hosts), func(h *host) bool { return h == primary })...)
	rows, err := primary.db.Rows(s.Context(), "SELECT v FROM app.t")
	s.must(err)
	for _, row := range rows {
		delete(acknowledged, row["v"])
	}
	s.must(expect(len(acknowledged) == 0, "acknowledged rows are missing: %v", acknowledged))
	s.must(expect(clones == 0 && len(cuts) > 0, "want cuts, and no clone"))
}

// replaced closes a file, and reports whether another has taken its name.
func (s *scene) replaced(file *os.File) bool {
	defer file.Close()
	was, err := file.Stat()
	s.must(err)
	is, err := os.Stat(file.Name())
	s.must(err)
	return !os.SameFile(was, is)
}

func (s *scene) writable() (primary *host) {
	s.await(func() error {
		for _, h := range s.hosts {
			if v, err := h.db.Value(s.Context(), "SELECT @@read_only"); err == nil && v == "0" {
				primary = h
			}
		}
		return expect(primary != nil, "no server is writable")
	})
	return primary
}

// ledger writes through the proxy, and notes the rows for which it got an OK.
type ledger struct {
	stopped chan struct{}
	once    sync.Once
	writers sync.WaitGroup

	mu   sync.Mutex
	rows map[string]bool
}

func (s *scene) startLedger() *ledger {
	const writers, pause = 8, 5 * time.Millisecond
	db, err := sql.Open("mysql", fmt.Sprintf("app:app@tcp(%s)/app?interpolateParams=true&readTimeout=1m", s.proxy.MySQL()))
	s.must(err)
	db.SetMaxIdleConns(writers)
	l, ctx := &ledger{stopped: make(chan struct{}), rows: map[string]bool{}}, s.Context()
	for w := range writers {
		l.writers.Go(func() {
			for n := 0; wait.Sleep(ctx, pause); n++ {
				select {
				case <-l.stopped:
					return
				default:
					l.write(ctx, db, w, n)
				}
			}
		})
	}
	s.Cleanup(func() { l.stop(); s.must(db.Close()) })
	return l
}

// write inserts a row. The first two writers also update a row, which a wrong recovery would leave changed or locked.
func (l *ledger) write(ctx context.Context, db *sql.DB, writer, n int) {
	row, updated := fmt.Sprint(writer, "-", n), sql.NullInt64{Int64: int64(writer + 1), Valid: writer < 2}
	_, err := db.ExecContext(ctx, "INSERT INTO t VALUES (NULL, ?), (?, UUID()) ON DUPLICATE KEY UPDATE v=LEFT(SHA2(v, 256), 32)", row, updated)
	if err != nil {
		return // a crash leaves the outcome unknown
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows[row] = true
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.rows)
}

// stop lets the running statements end, and returns the acknowledged rows.
func (l *ledger) stop() map[string]bool {
	l.once.Do(func() { close(l.stopped) })
	l.writers.Wait()
	return l.rows
}
