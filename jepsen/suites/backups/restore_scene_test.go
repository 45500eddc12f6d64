package backups

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

func (s *scene) backupArgs(verb string, args ...string) []string {
	return slices.Concat([]string{"backup", verb, group, "-o", "json"}, s.storageFlags(""), args)
}

// fromStorage runs a command of "zeroctl backup" that must succeed.
func (s *scene) fromStorage(answer any, verb string, args ...string) {
	s.Helper()
	result := s.zeroctl(s.backupArgs(verb, args...)...)
	s.must(expect(result.Code == 0, "backup %s %v: %+v", verb, args, result))
	s.must(json.Unmarshal([]byte(result.Stdout), answer))
}

func (s *scene) survey(verb string) (survey restore.Survey) {
	s.Helper()
	s.fromStorage(&survey, verb)
	return survey
}

// awaitList waits for a listing of the archive that meets a condition. A listing may fail while the agents change the archive.
func (s *scene) awaitList(cond func(restore.Survey) error) {
	s.Helper()
	s.await(func() error {
		result := s.zeroctl(s.backupArgs("list")...)
		if result.Code != 0 {
			return fmt.Errorf("backup list: %+v", result)
		}
		var survey restore.Survey
		s.must(json.Unmarshal([]byte(result.Stdout), &survey))
		return cond(survey)
	})
}

// restoreFails checks the message, and that the directory stays empty.
func (s *scene) restoreFails(dir, text string, args ...string) {
	s.Helper()
	result := s.zeroctl(s.backupArgs("restore", append(args, "--dir", dir, "--owner", "root")...)...)
	left, err := os.ReadDir(dir)
	s.must(expect(result.Code != 0 && strings.Contains(result.Stdout, text) && len(left) == 0 && err == nil, "want %q: %+v, left %v, %v", text, result, left, err))
	s.Log(strings.Fields(result.Stdout))
}

// moment is a server's content at one position.
type moment struct {
	gtid string
	rows []string
}

func (s *scene) momentOf(db *fleet.Maria) moment {
	s.Helper()
	gtid, err := db.Value(s.Context(), "SELECT @@gtid_current_pos")
	s.must(err)
	tables, err := db.Rows(s.Context(), "SELECT table_name AS name FROM information_schema.tables WHERE table_schema = 'app'")
	s.must(err)
	queries := []string{ // only a replica has that role
		"SELECT user, host FROM mysql.user WHERE user <> 'zero_repair'", "SELECT * FROM mysql.roles_mapping WHERE role <> 'zero_repair'", "SELECT name, body FROM mysql.event",
	}
	for _, table := range tables {
		queries = append(queries, "SELECT * FROM app.`"+table["name"]+"`")
	}
	m := moment{gtid: gtid}
	for _, query := range queries {
		rows, err := db.Rows(s.Context(), query)
		s.must(err)
		for _, row := range rows {
			m.rows = append(m.rows, fmt.Sprint(query, row))
		}
	}
	slices.Sort(m.rows)
	return m
}

// restores starts a server on a restored directory, and compares every row.
func (s *scene) restores(want moment, args ...string) (*fleet.Maria, restore.Report) {
	s.Helper()
	db, err := s.fleet.NewMaria(s.Context(), fleet.MariaConfig{Name: "r" + strings.ToLower(rand.Text()[:5])})
	s.must(err)
	s.must(os.RemoveAll(db.DataDir()))
	var report restore.Report
	s.fromStorage(&report, "restore", append(args, "--dir", db.DataDir(), "--owner", "root")...)
	s.Logf("%+v", report)
	s.must(db.Start(s.Context()))
	s.Cleanup(func() { s.must(db.Kill()) })
	got := s.momentOf(db)
	for i := range min(len(got.rows), len(want.rows)) {
		s.must(expect(got.rows[i] == want.rows[i], "row %d is %.200q, want %.200q", i, got.rows[i], want.rows[i]))
	}
	s.must(expect(len(got.rows) == len(want.rows) && got.gtid == want.gtid && report.Position == want.gtid,
		"%d rows at %s, want %d at %s", len(got.rows), got.gtid, len(want.rows), want.gtid))
	grants, err := db.Rows(s.Context(), "SHOW GRANTS FOR root@localhost")
	rights := fmt.Sprint(grants)
	s.must(expect(strings.Contains(rights, "GRANT ALL PRIVILEGES ON *.*") && !strings.Contains(rights, "zero_repair"), "the restored root has %s, %v", rights, err))
	sources, err := db.Rows(s.Context(), "SHOW ALL SLAVES STATUS")
	s.must(expect(len(sources) == 0 && err == nil, "the restored server has a source: %v, %v", sources, err))
	return db, report
}

// tally writes to a table without a key, where a repeated transaction would cause no error.
// The writes also shorten a backup, because mariadb-backup waits for redo at its end.
func (s *scene) tally(db int) (stop func()) {
	s.sql(db, "CREATE TABLE IF NOT EXISTS app.tally (token UUID)")
	ctx, cancel := context.WithCancel(s.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			_ = s.dbs[db].Exec(s.Context(), "INSERT INTO app.tally VALUES (UUID())") // the tests kill servers
		}
	})
	stop = func() { cancel(); writer.Wait() }
	s.Cleanup(stop)
	return stop
}

func (s *scene) fullBackup(args ...string) {
	s.Helper()
	result := s.accepted(append([]string{"backup", "create", group}, args...)...)
	s.must(expect(result.Code == 0, "backup create: %+v", result))
}

// nextSecond waits for a new second, and returns it in a zone other than UTC.
func (s *scene) nextSecond() string {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	s.await(func() error { return expect(time.Now().After(next), "too early") })
	return next.In(time.FixedZone("", 9*3600)).Format(time.RFC3339)
}

// spoil flips a byte in the group's matching objects until the step ends.
func (s *scene) spoil(pattern string) {
	s.Helper()
	paths, err := filepath.Glob(filepath.Join(s.bucketDir, group, pattern))
	s.must(expect(len(paths) > 0, "no object matches %s: %v", pattern, err))
	for _, path := range paths {
		data, err := os.ReadFile(path)
		s.must(err)
		s.must(os.WriteFile(path, flipped(data), 0o600))
		s.Cleanup(func() { s.must(os.WriteFile(path, data, 0o600)) })
	}
}
