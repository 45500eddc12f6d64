package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// mysqlContent describes the notes, the accounts and the transactions of a server.
func (s *scene) mysqlContent(db *fleet.Maria) string {
	s.Helper()
	content, err := db.Row(s.Context(), "SELECT @@gtid_executed AS executed, (SELECT GROUP_CONCAT(user, '@', host ORDER BY user, host) FROM mysql.user) AS accounts, "+
		"COUNT(*) AS notes, SUM(CRC32(CONCAT(id, ' ', body))) AS checksum FROM app.notes")
	s.must(err)
	return fmt.Sprint(content)
}

// restoreInto replaces the data of a server that does not run.
func (s *scene) restoreInto(db *fleet.Maria, args ...string) (report restore.Report) {
	s.Helper()
	s.must(os.RemoveAll(db.DataDir()))
	s.fromStorage(&report, "restore", append(args, "--dir", db.DataDir(), "--owner", "root")...)
	s.Logf("%+v", report)
	return report
}

// The archive has a backup, a switch, and tagged and compressed transactions after it.
func mysqlRestores(s *scene) {
	primary := s.primary()
	want, before := s.mysqlContent(s.dbs[primary]), s.executed(primary)
	s.sql(primary, "DELETE FROM app.notes")
	accident := s.executed(primary).Minus(before).String()
	s.awaitEnd(primary)
	db, err := s.fleet.NewMaria(s.Context(), fleet.MariaConfig{Name: "restored"})
	s.must(err)
	s.restoreInto(db, "--before-gtid", accident)
	_, err = os.Stat(filepath.Join(db.DataDir(), "auto.cnf"))
	s.must(expect(os.IsNotExist(err), "the result has a server_uuid: %v", err))
	s.must(db.Start(s.Context()))
	defer func() { s.must(db.Kill()) }()
	got := s.mysqlContent(db)
	sources, err := db.Rows(s.Context(), "SHOW REPLICA STATUS")
	s.must(expect(got == want && len(sources) == 0 && err == nil, "got %s, want %s; sources %v, %v", got, want, sources, err))
	s.refusesEarly("lacks it", "--table", "app.nodes")
	if !*long {
		return
	}
	s.keeps("app.notes", "--before-gtid", accident)
	s.sql(primary, "CREATE USER loader IDENTIFIED BY '"+password+"'", "GRANT ALL ON app.* TO loader")
	s.fromStorage(new(restore.Report), "restore", "--before-gtid", accident, "--scratch", s.TempDir(), "--table", "app.notes", "--as", "app.back",
		"--into", s.dbs[primary].Addr(), "--user", "loader", "--password-ref", s.passwordRef)
	sum := s.value(primary, "SELECT SUM(CRC32(CONCAT(id, ' ', body))) FROM app.back")
	s.must(expect(strings.Contains(want, "checksum:"+sum+" "), "the table has the checksum %s, want %s", sum, want))
}

// The servers lose their data, and the agents their memory. The steps are those of a lost site in docs/by-hand/operate.md.
func TestMySQLLostSite(t *testing.T) {
	onlyLong(t)
	s := newMySQLScene(t, 2, "--backup-continuous", "--backup-drill-every", "1h", "--backup-drill-dir", t.TempDir(), "--backup-drill-reserve", "64MiB")
	s.note(0)
	s.fullBackup()
	s.shows("a restore test has restored host group orders up to")
	s.unusualWrites(0)
	s.awaitEnd(0)
	want := s.mysqlContent(s.dbs[0])

	s.must(s.keeper.Kill())
	for i, agent := range s.agents {
		s.must(agent.Kill())
		s.must(s.dbs[i].Kill())
		memory, _ := filepath.Glob(filepath.Join(agent.Dir(), "data", "*.json"))
		s.must(expect(len(memory) > 0, "no memory in %s", agent.Dir()))
		for _, file := range slices.DeleteFunc(memory, func(file string) bool { return filepath.Base(file) == "roster.json" }) {
			s.must(os.Remove(file))
		}
	}
	for _, db := range s.dbs {
		s.restoreInto(db)
		s.must(db.Start(s.Context()))
		s.must(s.fleet.InitAccounts(s.Context(), db, s.agentAccount, s.replicationAccount))
		got := s.mysqlContent(db)
		s.must(expect(got == want, "got %s, want %s", got, want))
	}
	result, err := s.fleet.Run(s.Context(), filepath.Join(s.bin, "zerokeeper"), "recover", "--data", filepath.Join(s.keeper.Dir(), "data"),
		"--listen", s.keeper.Addr(), "--alone", "--yes")
	s.must(expect(err == nil && result.Code == 0, "recover: %+v, %v", result, err))
	s.must(s.keeper.Start(s.Context()))
	s.must(fleet.StartAll(s.Context(), s.agents...))
	s.await(func() error {
		thaw := s.zeroctl("group", "thaw", group, "--primary", s.dbs[0].Addr(), "--reason", "the site was lost", "--yes")
		return expect(s.value(0, "SELECT @@read_only") == "0", "the thaw: %+v", thaw)
	})
	s.awaitZeroctl(s.backupArgs("adopt", "--yes")...)
	s.note(0)
	s.caughtUp(1, 0)
	s.awaitEnd(0)
	var report restore.Report
	s.fromStorage(&report, "drill", "--scratch", t.TempDir())
	s.must(expect(report.Position == s.executed(0).String() && len(report.Warnings) == 0, "the archive goes on: %+v", report))
}
