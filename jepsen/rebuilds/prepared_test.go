package rebuilds

import (
	"strings"
	"testing"
)

func TestReplicaAsDonor(t *testing.T) {
	s := newScene(t)
	primary, donor, h := s.plain(), s.plain(), s.plain()
	s.group(nil)
	clone := func() error { return s.zeroctl("clone", "start", h.db.Addr(), "--force", "--from", donor.db.Addr()) }

	s.run("with prepared transactions", func() {
		release, err := donor.db.HoldPrepared(s.Context(), primary.db)
		s.must(err)
		s.must(clone())
		s.must(release())
		s.sameRows(primary, h)
		rows := h.value("SELECT GROUP_CONCAT(v ORDER BY id) FROM app.held")
		s.must(expect(rows == "slow,early,quick,late", "the clone has the rows %s", rows))
	})
	s.run("with a filter", func() {
		s.must(donor.db.WaitCaughtUp(s.Context(), primary.db))
		donor.sql("STOP SLAVE SQL_THREAD", "SET GLOBAL replicate_ignore_db='billing'", "START SLAVE SQL_THREAD")
		s.await(func() error { // the donor's agent refuses at once, and the keepers after a heartbeat
			err := clone()
			s.must(expect(err != nil, "a filtered replica has donated"))
			return expect(strings.Contains(err.Error(), "filtered replica (replicate_ignore_db=billing)"), "%v", err)
		})
	})
}
