package mariadb

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// lagging is a replica b whose relay log has four acknowledged rows in three files. Only its primary a has them too.
type lagging struct {
	*testing.T
	a, b   *node
	agent  *Server
	record string
	link   core.Source  // leads to a
	budget atomic.Int64 // the bytes that a new connection of link passes from a
}

// paddedRow takes over 20 kB of the log.
const paddedRow = "BEGIN; INSERT INTO app.t(v) VALUES (1); INSERT INTO app.pad VALUES (REPEAT('x', 20000)); COMMIT"

const unlimited, noRow, aRowAndAHalf = 1 << 40, 10_000, 35_000

// newLagging ends with a crash of b, and its restart.
func newLagging(t *testing.T) *lagging {
	a, b, c := servers(t)
	l := &lagging{T: t, a: a, b: b, record: filepath.Join(t.TempDir(), "kept.json")}
	a.exec(t, "CREATE TABLE app.pad(v TEXT)")
	caughtUp(t, a, b, c)
	c.exec(t, "STOP SLAVE")
	l.listen()
	l.restartAgent()
	t.Cleanup(func() { succeed(t, l.agent.Kept.Drop()) })
	l.follow(unlimited)
	b.exec(t, "STOP SLAVE SQL_THREAD")
	for range 2 {
		a.exec(t, paddedRow+";"+paddedRow)
		b.exec(t, "FLUSH LOCAL RELAY LOGS")
	}
	l.crash()
	return l
}

func (l *lagging) listen() {
	listener := must[net.Listener](l.T)(net.Listen("tcp", "127.0.0.1:0"))
	l.link = core.Source{Host: "127.0.0.1", Port: uint16(listener.Addr().(*net.TCPAddr).Port)}
	var all sync.WaitGroup
	l.Cleanup(all.Wait)
	context.AfterFunc(l.Context(), func() { listener.Close() })
	all.Go(func() {
		for {
			replica, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(l.Context(), func() { replica.Close() })
			source, err := net.Dial("tcp", l.a.address())
			if err != nil {
				replica.Close()
				continue
			}
			all.Go(func() { _, _ = io.CopyN(replica, source, l.budget.Load()) }) // then the link is silent
			all.Go(func() {
				_, _ = io.Copy(source, replica) // until the replica leaves
				_ = source.(*net.TCPConn).CloseWrite()
				context.AfterFunc(l.Context(), func() { source.Close() })
			})
		}
	})
}

func (l *lagging) restartAgent() {
	l.agent = l.b.server(l.T, func(c *core.Config) { c.KeptRelayLog = l.record })
}

func (l *lagging) crash() {
	l.b.kill()
	restart(l.T, l.b)
	l.b.exec(l.T, "SET GLOBAL slave_net_timeout=600") // a second connection would get a second budget
}

func (l *lagging) follow(budget int64) {
	l.Helper()
	l.budget.Store(budget)
	must[core.Following](l.T)(l.agent.Follow(l.Context(), l.link))
}

// keeps lets the agent delete a needless kept log, and reports whether files of one are left.
func (l *lagging) keeps() bool {
	replicationOf(l.T, l.agent)
	succeed(l.T, l.agent.TendReceiver(l.Context(), func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil }))
	return len(must[[]string](l.T)(filepath.Glob(filepath.Join(l.b.dir, "zero-kept-*")))) > 0
}

// failOver loses the primary for good. A new agent process promotes the replica, which must have every row.
func (l *lagging) failOver() {
	l.Helper()
	position, rows := l.a.value(l.T, "SELECT @@gtid_binlog_pos"), l.a.rows(l.T)
	l.a.kill()
	l.restartAgent()
	if got := must[core.Received](l.T)(l.agent.StopReceiving(l.Context())); got.GTID != position {
		l.Errorf("received %+v, want %s", got, position)
	}
	got := must[core.Received](l.T)(l.agent.Drain(l.Context(), patience))
	promote(l.T, l.agent)
	if has := l.b.rows(l.T); has != rows || got.Applied != position || l.keeps() {
		l.Errorf("%s of %s rows, %+v of %s; or the kept log stays", has, rows, got, position)
	}
}

// TestPrimaryLostWhileRefetching (R53) at each step.
func TestPrimaryLostWhileRefetching(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]func(*lagging){
		"before the log is kept": func(*lagging) {},
		"kept and not yet deleted": func(l *lagging) {
			l.link.Ready = func(context.Context) error {
				if _, err := os.Stat(l.record); err == nil {
					return io.EOF
				}
				return nil
			}
			if _, err := l.agent.Follow(l.Context(), l.link); !errors.Is(err, io.EOF) {
				l.Fatal(err)
			}
		},
		"nothing fetched": func(l *lagging) {
			l.follow(noRow)
			if r := replicationOf(l.T, l.agent); r.GtidIOPos != "0-1-5" || !l.keeps() {
				l.Errorf("the kept log does not count: %+v", r)
			}
			if _, err := l.agent.Promote(l.Context(), free{}); !errors.Is(err, core.ErrRelayNotDrained) {
				l.Fatalf("promotion without the kept log: %v", err)
			}
		},
		"partly fetched": func(l *lagging) {
			l.follow(aRowAndAHalf)
			eventually(l.T, "a row is applied", func() bool { return l.b.rows(l.T) == "1" })
		},
		"restarted twice more": func(l *lagging) {
			l.follow(aRowAndAHalf)
			l.crash()
			l.restartAgent()
			l.follow(noRow)
			l.crash()
		},
		"put back and rolled back": func(l *lagging) {
			l.follow(noRow)
			l.b.exec(l.T, "SET sql_log_bin=0; INSERT INTO app.t VALUES (2, 0)")
			if _, err := l.agent.Drain(l.Context(), patience); !errors.Is(err, core.ErrReplication) {
				l.Fatalf("want a duplicate key within the kept log: %v", err)
			}
			l.b.exec(l.T, "SET sql_log_bin=0; DELETE FROM app.t WHERE id=2")
			l.follow(noRow)
		},
		"all fetched": func(l *lagging) {
			reader := l.b.login(l.T, "app")
			run(l.T, reader, "LOCK TABLES t READ")
			started := must[core.State](l.T)(l.a.server(l.T).State(l.Context())).Started
			l.link.Admitted = func(process int64) bool { return process == started }
			l.follow(unlimited)
			l.a.exec(l.T, paddedRow) // b acknowledges
			if applied := l.b.value(l.T, "SELECT @@gtid_slave_pos"); applied != "0-1-1" || l.keeps() {
				l.Errorf("it has applied %s first, or the kept log stays", applied)
			}
			run(l.T, reader, "UNLOCK TABLES")
		},
		"from a new source": func(l *lagging) {
			l.listen()
			l.follow(noRow)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLagging(t)
			step(l)
			l.failOver()
		})
	}
}

// TestNoRefetch (R53) from a primary that may not send the backlog, or cannot. The replica applies its relay log instead.
func TestNoRefetch(t *testing.T) {
	t.Parallel()
	const shorten = semiSyncSourceOff + "; RESET MASTER; SET GLOBAL gtid_binlog_state="
	for name, spoil := range map[string]func(*lagging){
		"not admitted": func(l *lagging) { l.link.Admitted = func(int64) bool { return false } },
		"purged":       func(l *lagging) { l.a.exec(l.T, shorten+"'0-1-5'") },
		"behind":       func(l *lagging) { l.a.exec(l.T, shorten+"'0-1-1'") },
		"skipped": func(l *lagging) {
			l.a.exec(l.T, shorten+"'0-1-1'")
			succeed(l.T, l.a.server(l.T).SkipSequence(l.Context(), nil))
		},
		"the record cannot be written": func(l *lagging) { succeed(l.T, os.Remove(filepath.Dir(l.record))) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLagging(t)
			l.a.kill() // ends the dump threads, which would forbid RESET MASTER
			restart(t, l.a)
			spoil(l)
			reader := l.b.login(t, "app")
			run(t, reader, "LOCK TABLES t READ")
			_, err := l.agent.Follow(t.Context(), l.link)
			if r := replicationOf(t, l.agent); !errors.Is(err, core.ErrPositionTimeout) || r.IORunning != "No" || l.keeps() {
				t.Fatalf("%v, %+v", err, r)
			}
			run(t, reader, "UNLOCK TABLES")
			eventually(t, "the relay log is applied", func() bool { return l.b.rows(t) == "4" })
		})
	}
}

// TestRefetchAfterASkip: as after a site's power cut, the primary has lost nothing, and has skipped GTIDs to be safe.
func TestRefetchAfterASkip(t *testing.T) {
	t.Parallel()
	l := newLagging(t)
	succeed(t, l.a.server(t).SkipSequence(t.Context(), nil))
	l.follow(noRow)
	if !l.keeps() {
		t.Error("the backlog was applied first")
	}
}

// TestNewSourceInterruptsTheApplier (R53), whose statement would take minutes on b.
func TestNewSourceInterruptsTheApplier(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		onlyOnB, statement, state string
		stopping                  bool // an earlier attempt has given up on its STOP SLAVE
	}{
		"DELETE":       {"ALTER TABLE app.big DROP PRIMARY KEY", "DELETE FROM app.big ORDER BY id DESC", "Delete_rows_log_event%", false},
		"DELETE again": {"ALTER TABLE app.big DROP PRIMARY KEY", "DELETE FROM app.big ORDER BY id DESC", "Delete_rows_log_event%", true},
		"ALTER":        {"UPDATE app.big SET n=2000000", "ALTER TABLE app.big ADD h CHAR(32) AS (MD5(REPEAT('x', n))) STORED", "copy to tmp table", false},
	} {
		t.Run(name, func(t *testing.T) {
			a, b, c := servers(t)
			t.Cleanup(b.kill)
			a.exec(t, "CREATE TABLE app.big(id INT PRIMARY KEY, n INT); INSERT INTO app.big SELECT seq, 1 FROM app.seq_1_to_40000")
			caughtUp(t, a, b, c)
			b.exec(t, "SET sql_log_bin=0; "+tt.onlyOnB)
			a.exec(t, tt.statement)
			caughtUp(t, a, c)
			busy := func() bool {
				return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE ?", tt.state) == "1"
			}
			eventually(t, "the applier is busy", busy)
			a.kill()
			promote(t, c.server(t))
			s := b.server(t, func(c *core.Config) { c.KeptRelayLog = filepath.Join(t.TempDir(), "kept.json") })
			must[core.Received](t)(s.StopReceiving(t.Context()))
			if tt.stopping {
				abandonStop(t, s)
			}
			t.Logf("following took %.0f ms", must[core.Following](t)(s.Follow(t.Context(), c.source())).TotalMS)
			c.exec(t, "INSERT INTO app.t(v) VALUES (1)") // b acknowledges
			eventually(t, "the applier begins again", busy)
			if n := b.value(t, "SELECT COUNT(*) FROM app.big"); n != "40000" {
				t.Errorf("the rollback has left %s rows", n)
			}
			succeed(t, s.Kept.Drop())
			if !must[bool](t)(s.InterruptApplier(t.Context())) || busy() {
				t.Error("the applier was not interrupted for a stop")
			}
			c.exec(t, "INSERT INTO app.t(v) VALUES (2)") // b still acknowledges
		})
	}
}

// abandonStop leaves a STOP SLAVE SQL_THREAD that waits for the busy applier.
func abandonStop(t *testing.T, s *Server) {
	t.Helper()
	c := must[*session](t)(s.workSession(t.Context()))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := c.stopApplying(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("STOP SLAVE has not waited for the applier: %v", err)
	}
}

// TestSameSourceInterruptsAStoppingApplier: the first attempt's STOP SLAVE has outlasted its deadline, and b alone can acknowledge.
func TestSameSourceInterruptsAStoppingApplier(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	t.Cleanup(b.kill)
	a.exec(t, "CREATE TABLE app.big(id INT PRIMARY KEY, n INT); INSERT INTO app.big SELECT seq, 1 FROM app.seq_1_to_40000")
	caughtUp(t, a, b, c)
	b.exec(t, "SET sql_log_bin=0; ALTER TABLE app.big DROP PRIMARY KEY")
	a.exec(t, "DELETE FROM app.big ORDER BY id DESC")
	hasReceived(t, a, b)
	c.exec(t, "STOP SLAVE")
	b.kill()
	restart(t, b)
	s := b.server(t, func(c *core.Config) { c.KeptRelayLog = filepath.Join(t.TempDir(), "kept.json") })
	if _, err := s.Drain(t.Context(), time.Second); !errors.Is(err, core.ErrPositionTimeout) {
		t.Fatalf("the drain of a long transaction: %v", err)
	}
	eventually(t, "the applier is busy", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Delete_rows_log_event%'") == "1"
	})
	abandonStop(t, s)
	must[core.Following](t)(s.Follow(t.Context(), a.source()))
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	succeed(t, s.Kept.Drop())
}
