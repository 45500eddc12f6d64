package markers_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/markers"
)

func TestMarkers(t *testing.T) { onServer(t, testkit.MariaDB()) }

func TestMySQLMarkers(t *testing.T) {
	testkit.NeedMySQL(t)
	onServer(t, testkit.MySQL())
}

func onServer(t *testing.T, programs testkit.Programs) {
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: []string{"--log-bin=binlog"}})
	t.Run("users are apart", func(t *testing.T) { usersAreApart(site{t, server}) })
	t.Run("repeated statements", func(t *testing.T) { repeated(site{t, server}) })
	t.Run("problems", func(t *testing.T) { problems(site{t, server}) })
	t.Run("recursion limit", func(t *testing.T) { recursionLimit(site{t, server}) })
}

type site struct {
	*testing.T
	server *testkit.Server
}

func (s site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s site) root(statements ...string) {
	s.Helper()
	s.must(s.server.Exec(s.Context(), statements...))
}

// user creates an account with its markers. Each statement gets a new connection.
func (s site) user(name string) *sql.DB {
	s.root("CREATE USER " + testkit.Quote(name) + " IDENTIFIED BY 'password'")
	s.root(markers.Statements(name, "%")...)
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr = name, "password", "tcp", s.server.Addr()
	connector, err := mysql.NewConnector(cfg)
	s.must(err)
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(0)
	s.Cleanup(func() { s.must(db.Close()) })
	return db
}

func usersAreApart(s site) {
	users := map[string]*sql.DB{}
	for _, name := range []string{"app", "App", "a_p", "a%", "o'b `x`@y.z", "äpp", strings.Repeat("n", 32)} {
		users[name] = s.user(name)
	}
	for name, db := range users {
		db.SetMaxIdleConns(1)
		for owner := range users {
			for i, statement := range []string{"INSERT INTO %s VALUES (1, 1, 1, 1, 1)", "UPDATE %s SET commits = 2", "SELECT * FROM %s",
				"DELETE FROM %s", "TRUNCATE %s", "ALTER TABLE %s ENGINE = MyISAM", "CREATE TABLE %s2 (n INT)"} {
				_, err := db.ExecContext(s.Context(), fmt.Sprintf(statement, markers.Table(owner)))
				if allowed := name == owner && i < 3; allowed && err != nil || !allowed && !errors.Is(err, &mysql.MySQLError{Number: 1142}) {
					s.Errorf("%s on the markers of %s: %s: %v", name, owner, statement, err)
				}
			}
		}
	}
}

// repeated: MySQL 8.0.33 logs the password of a CREATE USER IF NOT EXISTS whose account exists.
func repeated(s site) {
	if s.server.Pick("MariaDB", "MySQL") == "MariaDB" {
		s.Skip("MariaDB logs each CREATE USER as it was sent")
	}
	db := s.user("twice")
	s.root(append(markers.Statements("twice", "%"), "GRANT REPLICATION SLAVE ON *.* TO twice")...)
	events, err := db.QueryContext(s.Context(), "SHOW BINLOG EVENTS")
	s.must(err)
	defer events.Close()
	var logged []string
	for events.Next() {
		var other, text string
		s.must(events.Scan(&other, &other, &other, &other, &other, &text))
		if strings.Contains(text, "CREATE USER") && strings.Contains(text, markers.Database) {
			logged = append(logged, text)
		}
	}
	s.must(events.Err())
	if len(logged) != 1 || strings.Contains(logged[0], "Zr0_") {
		s.Errorf("the binary log must create the definer once, without its password: %q", logged)
	}
}

func problems(s site) {
	db, table := s.user("checked"), markers.Table("checked")
	want := func(after string, want markers.Problem) {
		got, err := markers.Check(func(query string) (value string, err error) {
			err = db.QueryRowContext(s.Context(), query).Scan(&value)
			if _, refused := errors.AsType[*mysql.MySQLError](err); refused {
				return "", nil
			}
			return value, err
		}, "checked")
		if got != want || err != nil {
			s.Errorf("after %s: %q, %v; want %q", after, got, err, want)
		}
	}
	for damage, problem := range map[string]markers.Problem{
		"DROP TABLE " + table:                               markers.Missing,
		"REVOKE UPDATE ON " + table + " FROM checked":       markers.Missing,
		"ALTER TABLE " + table + " ENGINE = MyISAM":         markers.NotInnoDB,
		"ALTER TABLE " + table + " DROP PRIMARY KEY":        markers.Altered,
		"DROP PROCEDURE " + markers.Lasting:                 markers.NoRoutine,
		"DROP FUNCTION zero_markers.sees_all":               markers.NoRoutine,
		"REVOKE TRIGGER ON *.* FROM zero_markers@localhost": markers.NoRoutine,
	} {
		s.root(damage)
		want(damage, problem)
		s.root(append(markers.Drop("checked"), markers.Statements("checked", "%")...)...)
		want("the repair of "+damage, "")
	}
	if testing.Short() {
		return // filling the table takes seconds
	}
	s.root("INSERT INTO " + table + " WITH RECURSIVE n AS (SELECT 0 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 255)" +
		" SELECT a.i * 256 + b.i, 1, 0, 0, UNIX_TIMESTAMP() FROM n a, n b")
	want("all rows are taken", markers.Full)
	if _, err := db.ExecContext(s.Context(), fmt.Sprintf("INSERT INTO %s VALUES (%d, 1, 1, 1, 1)", table, markers.Slots)); err == nil {
		s.Error("the table grows past its bound")
	}
	s.root("UPDATE " + table + " SET used = used - 86401 WHERE slot < 20000")
	want("a day", "")
}
