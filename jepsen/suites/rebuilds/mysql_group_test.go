package rebuilds

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// newMySQLGroup is a group of three MySQL servers with auto_clone. The first host is the primary.
func newMySQLGroup(t *testing.T, agentArgs ...string) (s *scene, a, b, c *host) {
	testkit.NeedMySQL(t)
	s = newSceneWith(t, fleet.Options{Flavor: testkit.FlavorMySQL})
	a, b, c = s.plain(), s.plain(), s.plain()
	s.group([]string{"auto_failover: false"}, agentArgs...) // the tests choose each successor
	t.Cleanup(func() {
		if t.Failed() {
			_, err := s.fleet.Ctl(context.Background(), "status")
			t.Log(err)
		}
	})
	return s, a, b, c
}

// lengthenClones adds 60 MiB. MySQL 9 copies a new server's files within a second, whatever the rate, and shows no progress.
func (s *scene) lengthenClones(primary *host) {
	primary.sql("CREATE TABLE app.docs (id SERIAL, b LONGBLOB)")
	for range 12 {
		primary.sql("INSERT INTO app.docs (b) VALUES (REPEAT('x', 5 << 20))")
	}
	s.sameRows(primary, s.hosts[1:]...)
}

// start begins a forced clone once the keepers permit it.
func (h *host) start(from *host) {
	h.Helper()
	h.await(func() error {
		return h.clone(&agentpb.CloneRequest{Force: true, NoWait: true, DonorHost: from.ip, DonorPort: 3306})
	})
}

// shows waits until a query gives a value.
func (h *host) shows(query, want string) {
	h.Helper()
	h.await(func() error {
		got, err := h.db.Value(h.Context(), query)
		return expect(err == nil && got == want, "%s gives %q on %s, %v", query, got, h.name, err)
	})
}

const insertStranded = "INSERT INTO app.t (v) VALUES ('stranded')"

// strand leaves a commit waiting on the primary, which no replica receives until the returned function is called.
func (s *scene) strand(primary *host, transaction string, replicas ...*host) (release func()) {
	for _, h := range replicas {
		s.must(h.agent.Pause(s.Context())) // it would start the receiver again
		h.sql("STOP REPLICA IO_THREAD")
	}
	var waiting sync.WaitGroup
	ctx := s.Context()
	waiting.Go(func() { _ = primary.db.Exec(ctx, transaction) }) // the server may be killed
	primary.shows("SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME='Rpl_semi_sync_source_wait_sessions'", "1")
	return func() {
		for _, h := range replicas {
			s.must(h.agent.Resume())
		}
		waiting.Wait()
	}
}

// MySQL's servers get errant transactions in daily use. Nobody intervenes.
func TestMySQLAutoClone(t *testing.T) {
	fleet.Variant(t, "TestAutoClone")
	s, old, b, c := newMySQLGroup(t)
	s.run("P4 the primary adopts a replica's FLUSH", func() {
		uuid := c.value("SELECT @@server_uuid")
		c.sql("FLUSH PRIVILEGES", "FLUSH STATUS")
		for _, h := range s.hosts {
			h.shows("SELECT GTID_SUBSET('"+uuid+":1-2', @@gtid_executed)", "1")
		}
		s.settled(old)
		s.must(expect(c.value("SELECT @@server_uuid") == uuid, "a FLUSH has caused a clone"))
	})
	s.run("L12 a table of another engine forbids the clone", func() {
		old.sql("CREATE TABLE app.other (i INT) ENGINE=MyISAM", "INSERT INTO app.other VALUES (1)")
		s.sameRows(old, b, c)
		c.start(b)
		c.ends("failed connect: .*app.other .MyISAM.")
		c.shows("SELECT i FROM app.other", "1")
		old.sql("DROP TABLE app.other")
		s.settled(old)
	})
	s.run("H6 a candidate has purged what a replica lacks", func() { s.purgedCandidate(old, b, c) })
	s.run("P1 an unacknowledged commit is cut", func() { s.cutsAndRejoins(old, b, c) })
	s.run("P1 the old primary has recovered an unacknowledged XA commit", func() {
		old.sql("XA START 'x','y',7", "INSERT INTO app.t (v) VALUES ('prepared')", "XA END 'x','y',7", "XA PREPARE 'x','y',7") // its lock outlasts the crash
		uuid, release := old.value("SELECT @@server_uuid"), s.strand(old, "XA START 's';"+insertStranded+"; XA END 's'; XA COMMIT 's' ONE PHASE", b, c)
		s.must(old.db.Kill())
		release()
		s.failOverTo(b)
		stop := s.write(b)
		b.sql("XA COMMIT 'x','y',7")
		old.restart()
		old.ends("done")
		s.settled(b)
		stop()
		old.savedStranded("errant-*")
		s.must(expect(old.value("SELECT @@server_uuid") != uuid, "the errant GTID would name a second transaction"))
		s.switchTo(old)
		old.sql("INSERT INTO app.t (v) VALUES ('after the switch')")
		old.shows("SELECT COUNT(*) FROM app.t WHERE v='stranded'", "0")
		s.sameRows(old, b, c)
	})
}

// The plugin deletes the data before it copies, so a failed clone must keep the server out of the group.
func TestMySQLCloneFaults(t *testing.T) {
	onlyLong(t)
	s, primary, donor, h := newMySQLGroup(t, "--clone-beside=false", "--clone-rate", "24MiB")
	s.lengthenClones(primary)
	stop := s.write(primary)
	const guarded = "SELECT @@super_read_only AND NOT @@offline_mode"
	begin := func(from *host) {
		h.start(from)
		h.until(copying)
		h.shows(guarded, "1")
	}
	emptied := func(pattern string) {
		h.ends(pattern + ".*no usable data")
		s.await(func() error {
			err := s.zeroctl("status")
			return expect(err != nil && strings.Contains(err.Error(), "a clone that failed"), "the status hides the cause: %v", err)
		})
		h.shows(guarded, "1")
		h.shows("SELECT @@gtid_executed", "")
	}
	s.run("a refused login leaves the data", func() {
		const account = "BACKUP_ADMIN ON *.* %s zero_clone"
		s.must(donor.db.Force(s.Context(), "SET sql_log_bin=0", "REVOKE "+fmt.Sprintf(account, "FROM")))
		h.start(donor)
		h.ends("failed copy: .*BACKUP_ADMIN[^;]*$")
		s.must(donor.db.Force(s.Context(), "SET sql_log_bin=0", "GRANT "+fmt.Sprintf(account, "TO")))
		s.sh("test -f db3/data/auto.cnf")
		s.settled(primary)
	})
	s.run("cancelled", func() {
		begin(donor)
		h.cancel()
		emptied("cancelled")
	})
	s.run("the server is killed", func() {
		begin(donor)
		h.killServer()
		emptied("failed start: .*crashed")
	})
	s.run("the donor's agent is killed", func() {
		begin(donor)
		s.must(donor.agent.Kill())
		emptied("failed copy: the connection to the other agent broke")
		s.must(donor.agent.Start(s.Context()))
	})
	s.run("the agent is killed", func() {
		// From its next start on, the server has a supervisor.
		s.sh(`cd db3; mv start server; echo 'export MYSQLD_PARENT_PID=$$; while (. %[1]s); [ $? = 16 ]; do :; done' >start`, h.file("server"))
		begin(primary)
		s.must(h.agent.Kill())
		s.must(h.agent.Start(s.Context()))
		h.ends("done")
		s.settled(primary)
	})
	s.run("a supervisor restarts the server", func() {
		begin(donor)
		h.ends("done")
		s.settled(primary)
	})
	stop()
	s.must(s.switchover("--to", h.index))
	h.sql("INSERT INTO app.t (v) VALUES ('after the switch')")
	s.sameRows(h, primary, donor)
}
