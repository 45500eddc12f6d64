package mariadb

import (
	"database/sql"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestDrainClearsItsWay: a report that reads on the replica, and a backup's lock, hold up no failover.
func TestDrainClearsItsWay(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	report := b.login(t, "app")
	run(t, report, "START TRANSACTION")
	run(t, report, "SELECT * FROM app.t")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	a.exec(t, "ALTER TABLE app.t ADD COLUMN w INT")
	drained := func() {
		t.Helper()
		if rec := must[core.Received](t)(s.Drain(t.Context(), 20*time.Second)); rec.Applied != rec.GTID {
			t.Errorf("%+v", rec)
		}
	}
	hasReceived(t, a, b)
	drained()
	b.exec(t, "START SLAVE") // it follows a again
	caughtUp(t, a, b)
	backup := must[*sql.Conn](t)(b.proc.DB().Conn(t.Context()))
	defer backup.Close()
	run(t, backup, "FLUSH TABLES WITH READ LOCK")
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	hasReceived(t, a, b)
	drained()
}

// TestFollowClearsItsWay: another primary is followed although a report reads what an ALTER waits for.
func TestFollowClearsItsWay(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	report := b.login(t, "app")
	run(t, report, "START TRANSACTION")
	run(t, report, "SELECT * FROM app.t")
	a.exec(t, "ALTER TABLE app.t ADD COLUMN w INT")
	caughtUp(t, a, c)
	eventually(t, "the ALTER waits", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting for table metadata lock' AND TIME >= 1") != "0"
	})
	a.exec(t, "SET GLOBAL read_only=1")
	must[core.Received](t)(c.server(t).Drain(t.Context(), 20*time.Second))
	promote(t, c.server(t))
	must[core.Following](t)(b.server(t).Follow(t.Context(), c.source()))
	caughtUp(t, c, b)
}

// TestEveryLockIsCleared: each kind of lock holds up the applier alone, on b or on c, and a drain ends it.
func TestEveryLockIsCleared(t *testing.T) {
	t.Parallel()
	type lock struct{ user, hold, write string }
	const update, alter = "UPDATE app.t SET v=v+1", "ALTER TABLE app.t COMMENT 'changed'"
	for name, pair := range map[string][2]lock{
		"LOCK TABLES":           {{"app", "LOCK TABLES app.t READ", update}, {"boss", "LOCK TABLES app.t WRITE, mysql.global_priv WRITE", update}},
		"HANDLER and a backup":  {{"app", "HANDLER app.m OPEN", "ALTER TABLE app.m ADD w INT"}, {"boss", "BACKUP STAGE START;BACKUP STAGE BLOCK_COMMIT", alter}},
		"a row and a long read": {{"app", "START TRANSACTION;SELECT * FROM app.t LOCK IN SHARE MODE", update}, {"app", "&SELECT SLEEP(15) FROM app.m", "UPDATE app.m SET v=2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, c := servers(t)
			a.exec(t, `INSERT INTO app.t(v) VALUES (1); CREATE TABLE app.m(v INT) ENGINE=MyISAM; INSERT INTO app.m VALUES (1), (1)`)
			caughtUp(t, a, b, c)
			replicas := []*node{b, c}
			var all sync.WaitGroup
			defer all.Wait()
			for i, n := range replicas {
				holder := n.login(t, pair[i].user)
				if long, is := strings.CutPrefix(pair[i].hold, "&"); is {
					all.Go(func() { _, _ = holder.ExecContext(t.Context(), long) }) // until it is killed
					eventually(t, "the read runs", func() bool {
						return n.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep'") == "1"
					})
					continue
				}
				for text := range strings.SplitSeq(pair[i].hold, ";") {
					run(t, holder, text)
				}
			}
			a.exec(t, pair[0].write+"; "+pair[1].write)
			want := a.value(t, "SELECT @@gtid_binlog_pos")
			for i, n := range replicas {
				s := n.server(t)
				eventually(t, "the refusal names "+pair[i].hold, func() bool {
					err := s.WaitPosition(t.Context(), want, core.TransactionCache) // without Unblock it kills nobody
					return err != nil && strings.Contains(err.Error(), "blocked by a lock")
				})
				all.Go(func() {
					if rec, err := s.Drain(t.Context(), 20*time.Second); err != nil || rec.Applied != want {
						t.Errorf("behind %s: %+v, %v", pair[i].hold, rec, err)
					}
				})
			}
		})
	}
}

// TestUserLockBlocksNothing: the server gives an applier every GET_LOCK at once, so Unblock need not look for one.
func TestUserLockBlocksNothing(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	run(t, b.login(t, "app"), "DO GET_LOCK('l', 0)")
	a.exec(t, `CREATE TRIGGER app.g BEFORE INSERT ON app.t FOR EACH ROW SET NEW.v=GET_LOCK('l', 60)+RELEASE_LOCK('l');
SET binlog_format=STATEMENT; INSERT INTO app.t(v) VALUES (1); SET binlog_format=DEFAULT`)
	succeed(t, b.server(t).WaitPosition(t.Context(), a.value(t, "SELECT @@gtid_binlog_pos"), 20*time.Second))
}

// TestPreparedXAIsNamed: no kill ends a prepared XA transaction, so the error says what to do.
func TestPreparedXAIsNamed(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	holder := b.login(t, "boss")
	for _, text := range []string{"SET sql_log_bin=0", "XA START 'left'", "UPDATE app.t SET v=5", "XA END 'left'", "XA PREPARE 'left'"} {
		run(t, holder, text)
	}
	a.exec(t, "UPDATE app.t SET v=2")
	s := b.server(t)
	eventually(t, "the refusal names it", func() bool {
		_, err := s.Drain(t.Context(), core.LockPatience+2*core.LockLook)
		return err != nil && strings.Contains(err.Error(), "prepared XA transaction 'left'") && holder.PingContext(t.Context()) != nil
	})
	b.exec(t, "SET sql_log_bin=0; XA ROLLBACK 'left'; SET sql_log_bin=1")
	must[core.Received](t)(s.Drain(t.Context(), 20*time.Second))
}

func TestWhoMayBlockTheApplier(t *testing.T) {
	session := func(id uint64, user, command, state, trx string, age time.Duration) core.Locker {
		return core.Locker{Client: core.Client{ID: id, User: user, Command: command, State: state}, Trx: trx, Age: age}
	}
	others := []core.Locker{
		session(1, "app", "Sleep", "", "", time.Hour), session(2, "app", "Sleep", "", "RUNNING", 0),
		session(3, "app", "Query", "Sending data", "", time.Minute), session(4, "app", "Query", "Sending data", "", 0),
		session(5, "agent", "Query", "", "RUNNING", time.Hour), session(6, "repl", "Binlog Dump", "", "", time.Hour),
		session(7, "root", "Query", core.AckState, "RUNNING", time.Hour), // R22
	}
	ids := func(list []core.Locker) (ids []uint64) {
		for _, p := range list {
			ids = append(ids, p.ID)
		}
		return ids
	}
	for _, test := range []struct {
		state, trx string
		likely     []uint64 // nil: the applier is not blocked
	}{
		{"Waiting for table metadata lock", "", []uint64{2, 3}},
		{"Waiting for table flush", "", []uint64{2, 3}},
		{"Updating", "LOCK WAIT", []uint64{2}},
		{"Waiting for prior transaction to commit", "RUNNING", nil},
		{"Unlocking tables", "", nil},
	} {
		b := core.BlockadeOf(append(others, session(9, "system user", "Slave_worker", test.state, test.trx, time.Second)), "agent")
		if (len(b.Locks) > 0) != (test.likely != nil) || test.likely != nil && !slices.Equal(ids(likely(b, nil)), test.likely) {
			t.Errorf("%s: locks %q, likely holders %v, want %v", test.state, b.Locks, ids(likely(b, nil)), test.likely)
		}
		if !slices.Equal(ids(b.Clients), []uint64{1, 2, 3, 4}) {
			t.Errorf("%s: may kill %v", test.state, ids(b.Clients))
		}
	}
}
