package rebuilds

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
)

// onStorage runs a subcommand of "zeroctl backup", and returns its output.
func (s *scene) onStorage(command string, args ...string) (string, error) {
	return s.fleet.Ctl(s.Context(), append([]string{"backup", command, "orders", "--storage", s.path("storage")}, args...)...)
}

// An encrypted archive, whose abandoned history has another primary than the target, raises no alarm after a rewind.
func TestRewindLeavesAQuietArchive(t *testing.T) {
	onlyLong(t)
	s := newScene(t, "-tags=faultpoint")
	first, second := s.plain(), s.plain()
	key, recipient, err := crypt.Generate()
	s.must(err)
	s.sh("mkdir storage")
	s.group([]string{"hold_timeout: 60"}, "--backup-storage", s.path("storage"), "--backup-continuous", "--backup-recipients", recipient)
	first.sql("GRANT ALL ON app.* TO app", "CREATE TABLE app.kept (id INT PRIMARY KEY)")
	s.must(s.zeroctl("backup", "create", "orders"))
	first.sql("INSERT INTO app.kept VALUES (1)")
	target := first.value("SELECT @@gtid_binlog_pos")
	first.sql("INSERT INTO app.kept VALUES (2)")
	s.switchTo(second)
	s.settled(second)
	second.sql("INSERT INTO app.kept VALUES (3), (4)")

	rewind, identity := []string{"backup", "rewind", "orders", "--to-gtid", target}, "--identity-ref="+s.ref("backup.key", key)
	s.await(func() error { return s.zeroctl(append(rewind, identity)...) })
	s.fails(s.zeroctl(append(rewind, "--yes")...), "key")
	s.must(s.zeroctl(append(rewind, identity, "--yes")...))
	s.settled(second)
	second.sql("INSERT INTO app.kept VALUES (5)")
	s.switchTo(first)
	s.settled(first)
	s.await(func() error { // the scene has one keeper
		status := fmt.Sprint(s.zeroctl("status"))
		return expect(strings.Contains(status, "few-keepers") && strings.Contains(status, "1 thing needs a look"), "%s", status)
	})

	var survey restore.Survey
	s.await(func() error {
		out, err := s.onStorage("verify", identity, "-o", "json")
		survey = (restore.Survey{})
		if err == nil {
			err = json.Unmarshal([]byte(out), &survey)
		}
		return expect(err == nil && len(survey.Abandoned) == 1 && len(survey.Branches) == 0 &&
			survey.Backups[0].ToGTID == first.value("SELECT @@gtid_binlog_pos"), "%s, %v", out, err)
	})
	listed, err := s.onStorage("list")
	s.Log(listed)
	_, flag, _ := strings.Cut(listed, "--as-of ")
	asOf, _, _ := strings.Cut(flag, ",")
	s.must(expect(err == nil && asOf != "", "list: %s, %v", listed, err))
	for want, flag := range map[int64]string{2: "--from=" + survey.Backups[0].ID, 4: "--as-of=" + asOf} {
		var report restore.Report
		out, err := s.onStorage("drill", identity, flag, "--scratch", s.path("."), "-o", "json")
		s.must(err)
		s.must(json.Unmarshal([]byte(out), &report))
		rows := int64(-1)
		for _, table := range report.Tables {
			if table.Name == "kept" {
				rows = table.Rows
			}
		}
		s.must(expect(rows == want && len(report.Warnings) == 0, "%s: %s", flag, out))
	}
	found, err := s.onStorage("find", identity, "--table", "app.kept")
	lists := func(position string) bool {
		return slices.Contains(strings.Fields(found), strings.Split(position, ",")[0])
	}
	s.must(expect(err == nil && lists(target) && !lists(survey.Abandoned[0].End), "find: %s, %v", found, err))
	texts := s.sh("find . -name '*.log' -o -name '*.json' | xargs cat")
	s.must(expect(strings.Contains(texts, "the server is restored in place"), "the agents' logs were not read"))
	s.must(expect(!strings.Contains(texts, "AGE-SECRET-KEY-1"), "the key is in a log or a journal"))
	s.must(expect(!strings.Contains(texts, "archive has a gap"), "an agent has logged a gap"))
}

// The rewound primary is lost before any replica is rebuilt. An abandoned replica is rewound in its place.
func TestRewindTakenOver(t *testing.T) {
	a := newAccident(t, 3)
	lost, heir := a.primary, a.hosts[1]
	kills := a.killAt(".", func(point string) {
		a.must(lost.agent.Kill())
		lost.killServer()
		a.disarm(".", point)
	}, "keeper/rewind/rebuilding")
	a.start()
	kills()
	a.await(func() error {
		return a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid, "--on", heir.db.Addr(), "--yes")
	})
	_, err := a.session().ExecContext(a.Context(), "INSERT INTO kept VALUES (4)")
	a.must(err)
	a.sameRows(heir, a.hosts[2])
	rows := heir.value("SELECT GROUP_CONCAT(id ORDER BY id) FROM app.kept")
	a.must(expect(rows == "1,2,4", "the rows are %s", rows))
	a.await(func() error { _, err := a.onStorage("verify"); return err })
}
