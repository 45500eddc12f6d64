package rebuilds

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

func TestReplicaAsDonor(t *testing.T) {
	fleet.Variant(t, "TestAutoClone")
	s := newScene(t)
	primary, donor, h := s.plain(), s.plain(), s.plain()
	s.group(nil)
	clone := func() error { return s.zeroctl("clone", "start", h.db.Addr(), "--force", "--from", donor.db.Addr()) }

	s.run("with prepared transactions", func() {
		release, err := donor.db.HoldPrepared(s.Context(), primary.db)
		s.must(err)
		s.must(s.accepted(clone))
		s.must(release())
		s.sameRows(primary, h)
		rows := h.value("SELECT GROUP_CONCAT(v ORDER BY id) FROM app.held")
		s.must(expect(rows == "slow,early,quick,late", "the clone has the rows %s", rows))
	})
	s.run("with a temporary table, to a delayed replica", func() {
		session, err := primary.db.DB().Conn(s.Context())
		s.must(err)
		defer session.Close()
		run := func(statement string) error { _, err := session.ExecContext(s.Context(), statement); return err }
		s.must(run("SET binlog_format=MIXED"))
		s.must(run("CREATE TEMPORARY TABLE app.scratch (v CHAR(9))"))
		s.must(run("INSERT INTO app.scratch VALUES ('scratch')"))
		s.must(donor.db.WaitCaughtUp(s.Context(), primary.db))
		h.whileStopped("", "CHANGE MASTER TO MASTER_DELAY=1")
		cloned := make(chan error, 1)
		go func() { cloned <- s.accepted(clone) }()
		s.await(func() error {
			log := donor.agent.LogTail(20)
			return expect(strings.Contains(log, "waits for temporary tables"), "the donor does not wait: %s", log)
		})
		s.must(run("INSERT INTO app.t (v) SELECT v FROM app.scratch"))
		s.must(run("DROP TEMPORARY TABLE app.scratch"))
		s.must(run("SET binlog_format=DEFAULT"))
		s.must(<-cloned)
		s.sameRows(primary, h)
		status, err := h.db.Row(s.Context(), "SHOW SLAVE STATUS")
		s.must(expect(status["SQL_Delay"] == "1", "the clone has a delay of %q: %v", status["SQL_Delay"], err))
	})
	s.run("with a filter", func() {
		s.must(donor.db.WaitCaughtUp(s.Context(), primary.db))
		donor.whileStopped("SQL_THREAD", "SET GLOBAL replicate_ignore_db='billing'")
		s.await(func() error { // the donor's agent refuses at once, and the keepers after a heartbeat
			err := clone()
			s.must(expect(err != nil, "a filtered replica has donated"))
			return expect(strings.Contains(err.Error(), "filtered replica (replicate_ignore_db=billing)"), "%v", err)
		})
	})
}
