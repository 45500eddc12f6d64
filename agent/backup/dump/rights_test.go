package dump

import (
	"database/sql"
	"errors"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// needsRights loads as an account that lacks one privilege after the other, and TRIGGER throughout.
func (b bench) needsRights(client func(string, ...string) (string, error)) {
	query := func(text string) string {
		b.Helper()
		out, err := client(text)
		if err != nil {
			b.Fatalf("%s: %v: %s", text, err, out)
		}
		return out
	}
	const accounts = "clerk@localhost, clerk@'127.0.0.1'"
	asClerk := func(f func(*sql.Conn) error) error {
		return mysql.Login{User: "clerk", Password: noPassword}.Visit(b.Context(), b.db.Addr(), f)
	}
	query("CREATE USER " + accounts + "; GRANT CREATE, INSERT, SELECT, ALTER, DROP ON till.* TO " + accounts)
	s := Selection{Name{"till", "t"}, Name{"till", "t"}}
	check := func(to *sql.Conn) error { return s.Check(b.Context(), to) }
	for _, right := range []string{"CREATE", "INSERT", "SELECT", "ALTER", "DROP"} {
		query("REVOKE " + right + " ON till.* FROM " + accounts)
		if err := asClerk(check); !errors.Is(err, ErrRefused) {
			b.Errorf("without %s: %v", right, err)
		}
		query("GRANT " + right + " ON till.* TO " + accounts)
	}
	position := query("SELECT /*M! @@gtid_binlog_pos */ /*!80000 @@gtid_executed */")
	b.must(asClerk(check))
	for want, visit := range map[bool]func(func(*sql.Conn) error) error{true: asClerk, false: b.visit} {
		b.must(visit(func(to *sql.Conn) error {
			why, err := s.TriggerDenial(b.Context(), to)
			if (why != "") != want {
				b.Errorf("the denial of triggers is %q", why)
			}
			return err
		}))
	}
	b.equal(query("SELECT /*M! @@gtid_binlog_pos */ /*!80000 @@gtid_executed */"), position)

	for condition, want := range map[string]bool{"TRUE": false, "FALSE": true, "no_such_column": false} {
		b.must(b.visit(func(to *sql.Conn) error {
			onMySQL, err := isMySQL(b.Context(), to)
			d := dumper{out: &script{sink: loadInto(to), mysql: onMySQL}}
			d.out.send(b.Context(), "SET sql_mode = ''") // a load's literals need backslash escapes
			d.requireTriggers(b.Context(), condition, heldBack)
			if d.lacksOnlyTriggers != want {
				b.Errorf("%s: the error %v counts as a refused trigger: %v", condition, d.out.err, !want)
			}
			return err
		}))
	}

	const trigger = "CREATE TRIGGER twice BEFORE INSERT ON t FOR EACH ROW SET NEW.v = NEW.v * 2"
	query("CREATE DATABASE till; USE till; CREATE TABLE t (v INT); INSERT INTO t VALUES (1); " + trigger)
	var text strings.Builder
	b.must(b.visit(func(from *sql.Conn) error {
		_, err := Options{NeedTriggers: true}.Print(b.Context(), s, from, &text)
		return err
	}))
	var said string
	for _, force := range []string{"--skip-force", "--force"} {
		query("DROP DATABASE till")
		said, _ = client(text.String(), "-uclerk", force)
		if names := query("SHOW TABLES FROM till"); !strings.HasPrefix(names, "zero_partial_") {
			b.Errorf("%s: a table is live without its trigger: %s: %s", force, names, said)
		}
	}
	rename := regexp.MustCompile(`(?m)^once the triggers exist, run: (RENAME TABLE (\S+) .*)`).FindStringSubmatch(said)
	if rename == nil || !strings.Contains(said, heldBack) {
		b.Fatalf("no way on: %s", said)
	}
	const fires = "INSERT INTO till.t VALUES (2); SELECT v FROM till.t ORDER BY v; DROP DATABASE till"
	b.equal(query("USE till; "+strings.Replace(trigger, " t ", " "+rename[2]+" ", 1)+"; "+rename[1]+"; "+fires), "1\n4\n")
	b.equal(query(text.String()+fires), "1\n4\n")
}
