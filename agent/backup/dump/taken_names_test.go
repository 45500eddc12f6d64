package dump

import (
	"database/sql"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestRenamedAside(t *testing.T)      { testRenamedAside(t, testkit.MariaDB()) }
func TestMySQLRenamedAside(t *testing.T) { testRenamedAside(t, testkit.MySQL()) }

// testRenamedAside follows the advice of a refused load.
func testRenamedAside(t *testing.T, programs testkit.Programs) {
	ctx := t.Context()
	start := func() bench {
		b := bench{t, testkit.StartServer(t, testkit.ServerConfig{Programs: programs})}
		b.must(b.db.Exec(ctx, "CREATE USER loader@localhost, loader@'127.0.0.1'", "GRANT ALL ON *.* TO loader@localhost, loader@'127.0.0.1'",
			"CREATE DATABASE books", "USE books", "CREATE TABLE people (id INT PRIMARY KEY)",
			"CREATE TABLE bills (a INT, b INT CHECK (b > 0), CONSTRAINT `buyer's ü` FOREIGN KEY (a) REFERENCES people (id), "+
				"FOREIGN KEY (b) REFERENCES people (id), CONSTRAINT positive CHECK (a > 0))",
			"CREATE TRIGGER stamp BEFORE INSERT ON bills FOR EACH ROW DO 0"))
		return b
	}
	restored, live := start(), start()
	live.must(live.db.Exec(ctx, "RENAME TABLE books.bills TO books.bills_old"))
	want := "ALTER TABLE `books`.`bills_old` DROP FOREIGN KEY `buyer's ü`\n" +
		live.db.Pick("", "ALTER TABLE `books`.`bills_old` DROP CHECK `positive`\n") + "DROP TRIGGER `books`.`stamp`"
	advises := func(text string) {
		t.Helper()
		if got := regexp.MustCompile(`(ALTER|DROP) T[^)]*`).FindAllString(text, -1); strings.Join(got, "\n") != want {
			t.Fatalf("got %s\nwant %s", text, want)
		}
	}
	o, s := Options{NeedTriggers: true}, Selection{Name{"books", "bills"}, Name{"books", "bills"}}
	live.must(restored.visit(func(from *sql.Conn) error {
		return live.visit(func(to *sql.Conn) error {
			live.must(s.Check(ctx, to))
			guess, err := o.NamesAside(ctx, s, to)
			live.must(err)
			advises(guess)

			_, err = o.Load(ctx, s, from, to)
			for _, err := range []error{err, o.CheckNames(ctx, s, from, to)} {
				if !errors.Is(err, ErrRefused) {
					t.Fatalf("got %v, want a refusal", err)
				}
				advises(err.Error())
			}

			var script strings.Builder
			_, err = o.Print(ctx, s, from, &script)
			live.must(err)
			out, err := live.client(script.String())
			if err == nil || !strings.Contains(out, "see the warning") {
				t.Fatalf("the printed SQL: %v: %s", err, out)
			}
			advises(out)
			live.equal(live.query("SHOW TABLES FROM books"), "bills_old\npeople\n")

			live.must(live.db.Exec(ctx, strings.Split(want, "\n")...))
			guess, err = o.NamesAside(ctx, s, to)
			live.must(err)
			live.equal(guess, "")
			_, err = o.Load(ctx, s, from, to)
			return err
		})
	}))
}
