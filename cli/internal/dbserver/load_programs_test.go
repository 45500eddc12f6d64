package dbserver

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/sqlload"
)

// everyMode takes the modes from the server, which also accepts each as a bit.
func (s loadSite) everyMode(t *testing.T) {
	ctx, modes := t.Context(), 0
	must(t, s.root.Exec(ctx, "CREATE DATABASE modes", "CREATE TABLE modes.t (i INT)"))
	for bit := range 63 {
		set := fmt.Sprint("SET sql_mode = ", 1<<bit)
		results, err := s.root.query(ctx, set, "SELECT @@sql_mode AS mode")
		if err != nil || strings.Contains(results[1][0]["mode"], "NOT_USED") { // the bit is no mode
			continue
		}
		modes++
		returns, as := "RETURNS", ""
		if strings.Contains(results[1][0]["mode"], "ORACLE") {
			returns, as = "RETURN", "AS"
		}
		must(t, s.root.Exec(ctx, "USE modes", set,
			fmt.Sprintf("CREATE PROCEDURE p%d(a INT) %s BEGIN SELECT 'a'; END", bit, as),
			fmt.Sprintf("CREATE FUNCTION f%d() %s INT DETERMINISTIC COMMENT 'it''s' %s BEGIN RETURN 1; END", bit, returns, as),
			fmt.Sprintf("CREATE TRIGGER g%d BEFORE INSERT ON t FOR EACH ROW SET @a = 1", bit),
			fmt.Sprintf("CREATE EVENT e%d ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO SET @a = 1", bit)))
	}
	programs := []string{
		"SELECT ROUTINE_NAME, SQL_MODE, ROUTINE_COMMENT FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'modes' ORDER BY 1",
		"SELECT TRIGGER_NAME, SQL_MODE FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'modes' ORDER BY 1",
		"SELECT EVENT_NAME, SQL_MODE, STATUS FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'modes' ORDER BY 1",
	}
	want := strings.ReplaceAll(s.ask(t, programs...), "ENABLED", "DISABLED")
	if modes < 20 || !strings.Contains(want, "INVALID_DATES") {
		t.Fatalf("only %d modes: %s", modes, want)
	}
	for _, text := range [][]byte{s.dump(t, "--events --routines --databases modes"), s.dump(t, "--events --databases modes mysql"+s.Pick("", " --routines"))} {
		must(t, s.root.Exec(ctx, "DROP DATABASE modes"))
		s.load(t, bytes.NewReader(text), sqlload.Options{})
		if got := s.ask(t, programs...); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	must(t, s.root.Exec(ctx, "DROP DATABASE modes"))
}

func (s loadSite) eventsStayOff(t *testing.T) {
	const daily = " ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' "
	text := "USE jobs; CREATE DEFINER=old@elsewhere EVENT `a``b`" + daily + "ON COMPLETION PRESERVE ENABLE DO DO 'ENABLE';" +
		"CREATE EVENT enable" + daily + "DO DO 1; CREATE EVENT f" + daily + "COMMENT 'DISABLE' DO DO 1;" +
		"CREATE EVENT g" + daily + "DISABLE ON SLAVE DO DO 1; CREATE EVENT h" + daily + "DISABLE DO DO 1;"
	const ofEvents = " FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'jobs' ORDER BY EVENT_NAME"
	wantEnabled := func(want int) {
		t.Helper()
		if got := s.ask(t, "SELECT STATUS"+ofEvents); strings.Count(got, ":ENABLED") != want || strings.Count(got, ":DISABLED") != 5-want {
			t.Errorf("%s, want %d enabled events", got, want)
		}
	}
	report := s.load(t, strings.NewReader(text), sqlload.Options{})
	wantEnabled(0)
	before := s.ask(t, "SELECT DEFINER"+ofEvents)
	for _, line := range report.Lines() {
		if strings.HasPrefix(line, "  ALTER") {
			must(t, s.root.Exec(t.Context(), line))
		}
	}
	wantEnabled(4)
	if after := s.ask(t, "SELECT DEFINER"+ofEvents); after != before {
		t.Errorf("the definers %s have become %s", before, after)
	}
	must(t, s.root.Exec(t.Context(), "DROP DATABASE jobs"))
	s.load(t, strings.NewReader(strings.Replace(text, " ON SLAVE", "", 1)), sqlload.Options{Script: true})
	wantEnabled(3)
	must(t, s.root.Exec(t.Context(), "DROP DATABASE jobs"))
}

func (s loadSite) history(t *testing.T) {
	if !strings.Contains(s.ask(t, "SHOW VARIABLES LIKE 'system_versioning%'"), "insert_history") {
		t.Skip("--dump-history needs MariaDB 10.11")
	}
	must(t, s.root.Exec(t.Context(), "CREATE DATABASE past", "CREATE TABLE past.v (i INT) WITH SYSTEM VERSIONING", "INSERT past.v VALUES (1)", "UPDATE past.v SET i = 2"))
	rows := []string{"SELECT i FROM past.v", "SELECT i, row_start, row_end FROM past.v FOR SYSTEM_TIME ALL ORDER BY 1"}
	want, whole, replace := s.ask(t, rows...), s.dump(t, "--dump-history past"), sqlload.Options{Replace: true}
	if said := s.load(t, bytes.NewReader(s.dump(t, "past")), replace).Warnings(); !strings.Contains(fmt.Sprint(said), "past.v") {
		t.Errorf("without the history: %q", said)
	}
	if said := s.load(t, bytes.NewReader(whole), replace).Warnings(); said != nil {
		t.Errorf("with the history: %q", said)
	}
	if older := bytes.ReplaceAll(whole, []byte("2106-02-07 06:28:15"), []byte("2038-01-19 03:14:07")); !bytes.Equal(older, whole) {
		if _, err := s.root.Load(t.Context(), bytes.NewReader(older), replace); !strings.Contains(fmt.Sprint(err), "--update-history") {
			t.Errorf("the history of a server before 11.5: %v", err)
		}
	}
	if got := s.ask(t, rows...); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	must(t, s.root.Exec(t.Context(), "DROP DATABASE past"))
}
