package backups

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

func (s *scene) tableArgs(args ...string) []string {
	return slices.Concat([]string{"backup", "restore", group}, s.storageFlags(""), args)
}

// refusesEarly expects a table's restore to end before it has fetched the backup.
func (s *scene) refusesEarly(text string, args ...string) {
	s.Helper()
	r := s.zeroctl(s.tableArgs(append(args, "--scratch", s.TempDir())...)...)
	s.must(expect(r.Code == 3 && strings.Contains(r.Stderr, text) && !strings.Contains(r.Stderr, "fetching backup"), "want %q: %+v", text, r))
}

// keeps restores once, and reads the result again after a slip.
func (s *scene) keeps(table string, target ...string) {
	s.Helper()
	keep := s.tableArgs("--keep", filepath.Join(s.TempDir(), "kept"))
	for i, name := range []string{table, table + "x", table} {
		r := s.zeroctl(slices.Concat(keep, target, []string{"--table", name})...)
		printed := r.Code == 0 && strings.Contains(r.Stdout, "INSERT INTO")
		s.must(expect(printed == (name == table) && strings.Contains(r.Stderr, "fetching backup") == (i == 0) && strings.Contains(r.Stderr, "unencrypted copy"),
			"attempt %d: exit code %d: %s", i, r.Code, r.Stderr))
	}
	other := s.zeroctl(append(keep, "--table", table)...)
	s.must(expect(other.Code == 3 && strings.Contains(other.Stderr, "give that target"), "another target: %+v", other))
}

func TestRestoreSlips(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	s := newScene(t, 1, "--backup-continuous", "--backup-exclusive")
	stop := s.tally(0)
	s.fullBackup()
	stop()
	s.sql(0, "CREATE TABLE app.big SELECT seq, REPEAT('x', 1000) AS v FROM app.seq_1_to_500",
		"CREATE USER loader IDENTIFIED BY '"+password+"'", "GRANT ALL ON app.* TO loader",
		"CREATE TABLE app.stamped SELECT 1 AS v", "CREATE TRIGGER app.twice BEFORE INSERT ON app.stamped FOR EACH ROW SET NEW.v = 2 * NEW.v")
	s.archived(0)
	s.sql(0, "SET timestamp = UNIX_TIMESTAMP() + 30", "INSERT INTO app.tally VALUES (UUID())", "SET timestamp = DEFAULT")
	early := s.momentOf(s.dbs[0])
	s.archived(0)
	target := s.nextSecond()
	passed := time.Now()
	s.awaitList(func(survey restore.Survey) error {
		return expect(survey.Primary.Archived.After(passed), "the agent has not looked since")
	})
	s.sql(0, "SET timestamp = UNIX_TIMESTAMP() - 600", "DROP TABLE app.stamped", "SET timestamp = DEFAULT", "DELETE FROM app.tally")
	last := s.momentOf(s.dbs[0])
	s.archived(0)
	into := []string{"--into", s.dbs[0].Addr(), "--user", "loader", "--password-ref", s.passwordRef}

	s.step("false timestamps on both sides of the target", func(s *scene) {
		_, report := s.restores(early, "--to-time", target)
		s.must(expect(len(report.Warnings) == 2, "warnings: %q", report.Warnings))
	})
	s.step("a missing privilege", func(s *scene) {
		s.refusesEarly("the account needs", append(into, "--database", "app", "--as", "before")...)
	})
	s.step("a kept restore", func(s *scene) {
		s.keeps("app.stamped", "--to-gtid", early.gtid)
		live := s.zeroctl(s.tableArgs("--table", "app.big", "--keep", s.dbs[0].DataDir())...)
		s.must(expect(live.Code == 3 && strings.Contains(live.Stderr, "neither empty nor"), "a server's directory: %+v", live))
	})
	s.step("a refused trigger", func(s *scene) {
		load := s.tableArgs(append(into, "--keep", s.path("kept"), "--to-gtid", early.gtid, "--table", "app.stamped", "--as", "app.stamped")...)
		for _, allow := range []bool{false, true} {
			r := s.zeroctl(append(load, fmt.Sprint("--allow-missing-triggers=", allow))...)
			named := s.dbs[0].Exec(s.Context(), "SELECT * FROM app.stamped") == nil
			s.must(expect(r.Code == 1 && named == allow && strings.Contains(r.Stderr, "has triggers, the load will fail"), "%+v", r))
			s.Log(r.Stderr)
		}
	})
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		s.step("no copy stays: "+signal.String(), func(s *scene) {
			scratch := s.TempDir()
			args := append([]string{"--default-signal=INT", filepath.Join(s.bin, "zeroctl")}, s.tableArgs("--table", "app.big", "--scratch", scratch)...)
			cmd := exec.CommandContext(s.Context(), "env", args...)
			out, err := cmd.StdoutPipe()
			s.must(errors.Join(err, cmd.Start()))
			_, err = out.Read(make([]byte, 1)) // nobody reads the rest
			s.must(errors.Join(err, cmd.Process.Signal(signal)))
			s.must(expect(cmd.Wait() != nil, "the restore has succeeded"))
			s.await(func() error { return os.Remove(scratch) })
		})
	}
	s.step("a restored primary waits for the operator, and begins a timeline", func(s *scene) {
		s.archived(0)
		db := s.dbs[0]
		s.must(errors.Join(s.agents[0].Kill(), db.Kill(), s.keeper.Kill()))
		s.must(errors.Join(os.RemoveAll(s.path("agent1", "data")), os.RemoveAll(s.path("k1", "data"))))
		s.restoreInto(db, "--to-gtid", early.gtid)
		// A test server has its id on the command line, which overrides an option file.
		options, err := s.fleet.Run(s.Context(), "my_print_defaults", "--defaults-file="+filepath.Join(db.DataDir(), restore.OptionFile), "--mysqld")
		id := regexp.MustCompile(`--server_id=\d+`).FindString(options.Stdout)
		s.must(expect(id != "", "no server_id: %+v, %v", options, err))
		s.must(errors.Join(db.Start(s.Context(), id), s.keeper.Start(s.Context()), s.agents[0].Start(s.Context())))
		s.publish()
		s.refused("may be a restored copy", "status")
		s.awaitZeroctl(s.backupArgs("adopt", "--yes")...)
		s.sql(0, slices.Repeat([]string{"INSERT INTO app.tally VALUES (UUID())"}, 3)...)
		next := s.momentOf(db)
		s.awaitList(func(survey restore.Survey) error {
			return expect(survey.Backups[0].ToGTID == next.gtid && len(survey.Branches) == 1 && len(survey.Problems) == 0, "want %s: %+v", next.gtid, survey)
		})
		s.restores(next)
		s.restores(last, "--to-gtid", last.gtid)
	})
}
