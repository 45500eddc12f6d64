package mysql_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestLockHolders(t *testing.T) { lockHolders(t, mysql.MariaDB) }

func TestLockHoldersWithoutPerformanceSchema(t *testing.T) {
	lockHolders(t, mysql.MariaDB, "--performance-schema=OFF")
}

func TestMySQLLockHolders(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server of its own: runs without -short")
	}
	lockHolders(t, mysql.MySQL)
}

// lockScene has the sessions of one server.
type lockScene struct {
	*trio
	on      node
	waiting sync.WaitGroup
}

func (g *trio) lockScene(on node) *lockScene {
	on.root.DB().SetMaxOpenConns(0)
	return &lockScene{trio: g, on: on}
}

// session runs statements in a session that stays open.
func (s *lockScene) session(statements string) (conn *sql.Conn, id uint64) {
	conn, err := s.on.root.DB().Conn(s.ctx)
	s.ok(err)
	s.Cleanup(func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }) // closes it with its locks
	s.ok(conn.QueryRowContext(s.ctx, "SELECT CONNECTION_ID()").Scan(&id))
	for statement := range strings.SplitSeq("USE app;"+statements, ";") {
		s.ok(failure(conn.ExecContext(s.ctx, statement)))
	}
	return conn, id
}

// waits runs statements, and returns once the last one waits.
func (s *lockScene) waits(statements string) {
	statements = "DO 0;" + statements
	last := strings.LastIndex(statements, ";")
	conn, id := s.session(statements[:last])
	s.waiting.Go(func() {
		_, _ = conn.ExecContext(s.ctx, statements[last+1:]) // its table may be gone by then
		_ = conn.Raw(func(any) error { return driver.ErrBadConn })
	})
	testkit.Eventually(s, statements, func() bool {
		state, err := s.on.root.Value(s.ctx, fmt.Sprint("SELECT LOWER(STATE) FROM information_schema.PROCESSLIST WHERE ID = ", id))
		return err == nil && (strings.HasPrefix(state, "waiting for") && strings.HasSuffix(state, " lock") || state == "updating")
	})
}

func held(id uint64, state, lock, object string, waiting int) string {
	return fmt.Sprintf("%d %s %s %s %d", id, state, lock, object, waiting)
}

// shows waits until two looks have seen exactly these holders.
func (s *lockScene) shows(want ...string) (holders []api.LockHolder) {
	s.Helper()
	slices.Sort(want)
	testkit.Await(s, "the holders", func(context.Context) (err error) {
		wait.Sleep(s.ctx, brief/2) // InnoDB refreshes its lists only after a pause
		holders, err = mysql.LockHolders(s.ctx, s.on.Server)
		s.ok(err)
		var got []string
		for _, h := range holders {
			if h.Guess {
				h.State += "?"
			}
			if h.BlocksMS > 0 {
				got = append(got, held(h.Thread, h.State, h.Lock, h.Object, h.Waiting))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("\ngot  %q\nwant %q", got, want)
		}
		return nil
	})
	return holders
}

// ends kills the holders, which must be enough for all who wait.
func (s *lockScene) ends(holders []api.LockHolder) {
	for _, h := range holders {
		s.ok(s.on.root.Exec(s.ctx, fmt.Sprint("KILL CONNECTION ", h.Thread)))
	}
	s.waiting.Wait()
	s.ok(s.ctx.Err())
}

// lockHolders installs the plugin on a server with further options.
func lockHolders(t *testing.T, flavor mysql.Flavor, options ...string) {
	lone := &testkit.Pool{Size: 1, Config: pools[flavor].Config, Prepare: pools[flavor].Prepare}
	lone.Config.Args = slices.Concat(lone.Config.Args, options)
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	g := &trio{T: t, ctx: ctx, flavor: flavor}
	t.Cleanup(func() { g.ok(lone.Close()) })
	g.a = g.open(lone.Take(t).Servers[0])
	g.state(g.a)
	g.ok(g.a.root.Exec(ctx, "SET GLOBAL read_only=0", g.a.root.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0"), "CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)"))
	if options != nil {
		g.ok(g.a.root.Exec(ctx, "INSTALL SONAME 'metadata_lock_info'"))
	}
	const read, update, alter = "BEGIN;SELECT * FROM @", "UPDATE @ SET n = 7 WHERE id = 1", "ALTER TABLE @ COMMENT 't'"
	scenes := []struct {
		table, engine, lock, holds string
		wait                       []string
	}{
		{"<b>x y", "InnoDB", api.LockMetadata, read, []string{alter, update, "/* t */ SELECT * FROM app.@"}},
		{"dropped", "InnoDB", api.LockMetadata, read, []string{"DROP TABLE @", update}},
		{"frozen", "InnoDB", api.LockMetadata, "LOCK TABLES @ READ", []string{update}},
		{"closed", "InnoDB", api.LockMetadata, "LOCK TABLES @ WRITE", []string{"SELECT * FROM @"}},
		{"old", "MyISAM", g.a.root.Pick(api.LockTable, api.LockMetadata), "LOCK TABLES @ READ", []string{update}},
		{"chain", "InnoDB", api.LockRow, "BEGIN;" + update, []string{"BEGIN;UPDATE @ SET n = 8 WHERE id = 2;" + update, "UPDATE @ SET n = 9 WHERE id = 2"}},
		{"shared", "InnoDB", api.LockRow, read + " LOCK IN SHARE MODE", []string{update, update}},
	}
	for _, c := range scenes {
		table := "app.`" + c.table + "`"
		g.ok(g.a.root.Exec(g.ctx, "CREATE TABLE "+table+" (id INT PRIMARY KEY, n INT) ENGINE="+c.engine, "INSERT INTO "+table+" VALUES (1, 1), (2, 2)"))
	}
	primary := g.lockScene(g.a)
	harmless, _ := primary.session("BEGIN;SELECT * FROM t LOCK IN SHARE MODE;SELECT * FROM frozen") // the oldest, and in nobody's way
	var want []string
	for _, c := range scenes {
		named := strings.NewReplacer("@", "`"+c.table+"`").Replace
		_, id := primary.session(named(c.holds))
		for _, statements := range c.wait {
			primary.waits(named(statements))
		}
		want = append(want, held(id, api.HolderIdle, c.lock, "app."+c.table, len(c.wait)))
	}
	holders := primary.shows(want...)
	first := holders[0]
	g.holds(first.User == "root" && first.ForMS >= 1000 && first.TransactionMS >= 1000 && !first.Applier, "the longest queue: %+v", first)
	primary.ends(holders)
	primary.shows()
	g.ok(failure(harmless.ExecContext(ctx, "COMMIT")))
	if !testing.Short() {
		primary.rarerHolders()
	}
}

func TestLockHoldersOfReplicas(t *testing.T)      { blockedAppliers(t, mysql.MariaDB) }
func TestMySQLLockHoldersOfReplicas(t *testing.T) { blockedAppliers(t, mysql.MySQL) }

func blockedAppliers(t *testing.T, flavor mysql.Flavor) {
	g := newTrio(t, flavor)
	reporting, locked := g.lockScene(g.b), g.lockScene(g.c)
	_, report := reporting.session("BEGIN;SELECT * FROM t")
	_, dump := locked.session("LOCK TABLES t READ")
	g.insert(g.a, 1)
	g.ok(g.a.root.Exec(g.ctx, "DROP TABLE app.t"))
	for replica, want := range map[*lockScene]string{
		reporting: held(report, api.HolderIdle, api.LockMetadata, "app.t", 1), locked: held(dump, api.HolderIdle, api.LockMetadata, "app.t", 1),
	} {
		holders := replica.shows(want)
		g.holds(holders[0].Applier, "replication does not wait: %+v", holders)
		replica.ends(holders)
	}
	g.caughtUp(g.a, g.b, g.c)
}

func (s *lockScene) rarerHolders() {
	_, id := s.session("CREATE VIEW v AS SELECT * FROM closed;LOCK TABLES closed WRITE")
	s.waits("SELECT * FROM v")
	s.ends(s.shows(held(id, api.HolderIdle, api.LockMetadata, "app.closed", 1)))

	_, id = s.session("FLUSH TABLES WITH READ LOCK")
	s.waits("UPDATE closed SET n = 3")
	s.ends(s.shows(held(id, api.HolderIdle, api.LockGlobal, "", 1)))

	_, id = s.session("XA START 'x';UPDATE chain SET n = 0;XA END 'x';XA PREPARE 'x'")
	s.ok(s.on.root.Exec(s.ctx, fmt.Sprint("KILL ", id)))
	s.waits("UPDATE chain SET n = 1 WHERE id = 1")
	s.shows(held(0, api.HolderPrepared, api.LockRow, s.on.root.Pick("", "app.chain"), 1))
	s.ok(s.on.root.Exec(s.ctx, "XA ROLLBACK 'x'"))
	s.waiting.Wait()

	if s.flavor == mysql.MariaDB {
		s.ok(s.on.root.Exec(s.ctx, "UNINSTALL SONAME IF EXISTS 'metadata_lock_info'", "UPDATE performance_schema.setup_instruments SET ENABLED='NO'"))
		_, id = s.session("BEGIN;SELECT * FROM t")
		s.waits("LOCK TABLES t WRITE")
		s.ends(s.shows(held(id, api.HolderIdle+"?", api.LockMetadata, "", 1)))
	}
}
