package mysql8

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMySQLRepair(t *testing.T) {
	a, b, c := servers(t)
	run(t, "a running replica gets every option", func(t *testing.T) {
		for name, option := range map[string]string{"HEARTBEAT_PERIOD": "SOURCE_HEARTBEAT_PERIOD=1", "CONNECT_RETRY": "SOURCE_CONNECT_RETRY=60",
			"RETRY_COUNT": "SOURCE_RETRY_COUNT=10", "GET_SOURCE_PUBLIC_KEY": "GET_SOURCE_PUBLIC_KEY=0"} {
			b.exec("STOP REPLICA IO_THREAD", changeSource+option, startReceiver)
			testkit.Eventually(t, "the replica runs", func() bool { return b.state().Replication.Running() })
			before := b.state().Replication.OtherOptions
			b.follow(a.source())
			if after := b.state().Replication.OtherOptions; before != name || after != "" {
				t.Errorf("%s: other options are %q before, and %q after", name, before, after)
			}
		}
	}, a, b)
	run(t, "a replica with a broken applier acknowledges, and keeps its relay log", func(t *testing.T) {
		c.stopReceiving()
		unlogged := func(statement string) {
			b.do(b.proc.Force(t.Context(), "SET sql_log_bin=0; "+statement+"; SET sql_log_bin=1"))
		}
		unlogged(insertion(1))
		for id := 1; id <= 3; id++ {
			a.insert(id)
			a.delivers(b)
			testkit.Eventually(t, "the duplicate key stops the applier", func() bool { return b.state().Replication.SQLRunning == "No" })
			if v, _ := b.Greeted(); id == 2 && v.AtLeast(8, 4) {
				b.stopReceiving()
			}
			_, err := b.Follow(t.Context(), a.source())
			if e, ok := errors.AsType[*core.ReplicationError](err); !ok || e.Errno != 1062 || b.state().Replication.IORunning == "No" {
				t.Fatalf("want the duplicate key and a running receiver: %v, %+v", err, b.state().Replication)
			}
		}
		b.stopReceiving()
		unlogged("DELETE FROM app.t")
		b.drain()
		b.has("1,2,3")
	}, a, b, c)
	run(t, "the applier's error is that of the worker that failed first", func(t *testing.T) {
		if v, _ := a.Greeted(); !v.AtLeast(8, 4) {
			a.exec("SET GLOBAL binlog_transaction_dependency_tracking=WRITESET")
		}
		b.exec("STOP REPLICA", "SET GLOBAL replica_parallel_workers=4")
		b.follow(a.source())
		a.exec("CREATE TABLE app.first (id INT PRIMARY KEY)")
		a.reaches(b)
		b.do(b.proc.Force(t.Context(), "SET sql_log_bin=0; INSERT INTO app.first VALUES (1); SET sql_log_bin=1"))
		first, later := b.login("app", "LOCK TABLES app.first READ"), b.login("app", "LOCK TABLES app.t READ")
		a.exec("INSERT INTO app.first VALUES (1)")
		a.insert(4)
		b.awaitSessions(2, "Waiting for table metadata lock")
		b.do(first.try("UNLOCK TABLES"))
		testkit.Eventually(t, "the first worker fails", func() bool { return b.state().Replication.SQLErrno != 0 })
		b.do(later.try("UNLOCK TABLES"))
		testkit.Eventually(t, "the applier stops", func() bool { return b.state().Replication.SQLRunning == "No" })
		if r := b.state().Replication; r.SQLErrno != 1062 || !strings.Contains(r.SQLError, "app.first") {
			t.Errorf("got error %d: %s", r.SQLErrno, r.SQLError)
		}
	}, a, b)
}
