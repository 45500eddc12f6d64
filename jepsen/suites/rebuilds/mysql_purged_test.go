package rebuilds

import "strings"

// purgedCandidate lets a candidate purge a transaction that another replica has not applied. After a switch, that replica
// would stop with error 13114.
func (s *scene) purgedCandidate(primary, candidate, slow *host) {
	lock, err := slow.db.DB().Conn(s.Context())
	s.must(err)
	defer lock.Close()
	_, err = lock.ExecContext(s.Context(), "LOCK TABLES app.t READ")
	s.must(err)
	primary.sql("INSERT INTO app.t (v) VALUES ('purged')")
	written := "SELECT GTID_SUBSET('" + primary.value("SELECT @@gtid_executed") + "', "
	candidate.shows(written+"@@gtid_executed)", "1")
	s.await(func() error { // the server spares a log that is in use
		candidate.sql("FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		return expect(candidate.value(written+"@@gtid_purged)") == "1", "%s has not purged the transaction", candidate.name)
	})
	s.awaitRefusal("could not replicate from it", func() error { return s.zeroctl("status") })
	s.awaitRefusal("let it catch up", func() error { return s.switchover("--to", candidate.index, "--dry-run") })
	_, err = lock.ExecContext(s.Context(), "UNLOCK TABLES")
	s.must(err)
	s.settled(primary)
}

// awaitRefusal waits until a command fails with a text.
func (s *scene) awaitRefusal(text string, command func() error) {
	s.Helper()
	s.await(func() error {
		err := command()
		return expect(err != nil && strings.Contains(err.Error(), text), "got %v, want an error with %q", err, text)
	})
}
