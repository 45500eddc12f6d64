package rebuilds

import (
	"strings"
	"testing"
)

// TestRewindAvoidsADriftedBackup rebuilds the replica right after the comparison, so that no server shows the drift any more.
func TestRewindAvoidsADriftedBackup(t *testing.T) {
	onlyLong(t)
	a := newAccidentIn(newScene(t), 3)
	says := func(text string, args ...string) {
		t.Helper()
		a.await(func() error {
			r, err := a.fleet.Zeroctl(a.Context(), args...)
			return expect(strings.Contains(r.Stdout, text), "%v: want %q: %+v, %v", args, text, r, err)
		})
	}
	do := func(args ...string) {
		t.Helper()
		a.must(a.accepted(func() error { return a.zeroctl(args...) }))
	}
	for _, h := range a.hosts { // the primary's agent compares, with a password that it derives from its own
		a.must(a.fleet.InitAccounts(t.Context(), h.db, a.primary.account(), replication, "--only-verify-account"))
	}
	do("backup", "create", "orders", "--from", a.primary.db.Addr())
	replica := a.hosts[1]
	a.must(replica.db.WaitCaughtUp(a.Context(), a.primary.db))
	replica.sql("SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.kept WHERE id = 3")
	do("backup", "create", "orders", "--from", replica.db.Addr())
	says(`"differs"`, "group", "verify", "orders", "--unthrottled", "-o", "json")
	do("clone", "start", replica.db.Addr(), "--force")
	says("may lack rows", "backup", "list", "orders", "--storage", a.path("storage"))
	says("full backup (doubted)", "status")
	says("backup-outdated", "status", "-o", "json")
	a.primary.sql("INSERT INTO app.kept VALUES (4)")
	target := a.primary.value("SELECT @@gtid_binlog_pos")
	a.primary.sql("INSERT INTO app.kept VALUES (5)")
	says("warning: the older backup", "backup", "rewind", "orders", "--to-gtid", target)
	do("backup", "rewind", "orders", "--to-gtid", target, "--yes")
	a.serves(6, "3,4,6")
}
