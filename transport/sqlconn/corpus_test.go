package sqlconn_test

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/serveroptions"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// Each reader of a server's format gets what real servers print about these names.
const (
	database = "a `b`. \"c\" ON *.* TO d"
	table    = "t) ON `x`; -- y"
	column   = "c), SUPER (`"
	role     = "r `1`"
	serverID = 7
)

var (
	qualified = sqlquote.Name(database) + "." + sqlquote.Name(table)
	creation  = "CREATE TABLE " + sqlquote.Name(table) + " (" + sqlquote.Name(column) + " INT DEFAULT 12 COMMENT 'it''s `') /*!50100 ENGINE=InnoDB */"
)

func TestCorpus(t *testing.T) { readCorpus(t, testkit.MariaDB()) }

func TestMySQLCorpus(t *testing.T) {
	testkit.NeedMySQL(t)
	readCorpus(t, testkit.MySQL())
}

type corpus struct {
	*testing.T
	server *testkit.Server
}

func readCorpus(t *testing.T, programs testkit.Programs) {
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, ID: serverID, Args: []string{"--log-bin=binlog", "--loose-partial-revokes=ON"}})
	c := corpus{t, server}
	c.exec(c.login("root"), "CREATE DATABASE "+sqlquote.Name(database), "USE "+sqlquote.Name(database), creation)
	t.Run("rows", func(t *testing.T) { corpus{t, server}.rows() })
	t.Run("tokens", func(t *testing.T) { corpus{t, server}.tokens() })
	t.Run("grants", func(t *testing.T) { corpus{t, server}.grants() })
	t.Run("events", func(t *testing.T) { corpus{t, server}.events() })
	t.Run("options", func(t *testing.T) { corpus{t, server}.options(programs.Server[0]) })
}

func (c corpus) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c corpus) equal(what string, got, want any) {
	c.Helper()
	if !reflect.DeepEqual(got, want) {
		c.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}

func (c corpus) login(user string) *sql.Conn {
	db, err := sqlconn.Open(sqlconn.Config(user, "", c.server.Socket(), "unused:1"))
	c.must(err)
	conn, err := db.Conn(c.Context())
	c.must(err)
	c.Cleanup(func() {
		c.must(conn.Close())
		c.must(db.Close())
	})
	return conn
}

func (c corpus) exec(conn *sql.Conn, statements ...string) {
	c.Helper()
	for _, statement := range statements {
		if _, err := conn.ExecContext(c.Context(), statement); err != nil {
			c.Fatalf("%s: %v", statement, err)
		}
	}
}

func (c corpus) table(conn *sql.Conn, query string) [][]string {
	c.Helper()
	rows, err := sqlconn.Table(c.Context(), conn, query)
	c.must(err)
	return rows
}

func (c corpus) rows() {
	const query = "SELECT 'a b' AS text, '' AS none, NULL AS absent, 18446744073709551615 AS number UNION ALL SELECT 'c', '', NULL, 1"
	conn := c.login("root")
	c.exec(conn, "SET sql_select_limit=1", "SET "+sqlconn.NoLimits)
	records, err := sqlconn.Records(c.Context(), conn, query)
	c.must(err)
	c.equal("the second record", records[1], map[string]string{"text": "c", "none": "", "absent": "", "number": "1"})
	c.equal("rows", c.table(conn, query), [][]string{{"a b", "", "", "18446744073709551615"}, {"c", "", "", "1"}})

	rows, err := conn.QueryContext(c.Context(), query)
	c.must(err)
	visits := 0
	err = sqlconn.Each(rows, func(_ []string, values []sql.RawBytes) error {
		c.equal("which is NULL", []bool{values[1] == nil, values[2] == nil}, []bool{false, true})
		visits++
		return os.ErrClosed
	})
	c.equal("a visit that fails", []any{err, visits}, []any{os.ErrClosed, 1})
}

func (c corpus) tokens() {
	conn := c.login("root")
	for mode, ansi := range map[string]bool{"''": false, "ANSI_QUOTES": true} {
		c.exec(conn, "SET sql_mode="+mode)
		s := sqlscan.New(c.table(conn, "SHOW CREATE TABLE "+qualified)[0][1], sqlquote.Mode{ANSIQuotes: ansi})
		var names []string
		var comment string
		for t := s.Next(); t.Kind != sqlscan.End; t = s.Next() {
			if name, _ := t.Name(); t.Kind == sqlscan.Quoted {
				names = append(names, name)
			} else if t.Is("COMMENT") {
				comment = s.Next().Text
			}
		}
		c.equal("names with sql_mode="+mode, names, []string{table, column})
		c.equal("comment with sql_mode="+mode, comment, "'it''s `'")
	}
}

func (c corpus) grants() {
	isMySQL := c.server.Flavor() == testkit.FlavorMySQL
	root := c.login("root")
	c.exec(root, "CREATE USER app@localhost", "CREATE ROLE "+sqlquote.Name(role), "GRANT PROCESS ON *.* TO "+sqlquote.Name(role),
		"GRANT "+sqlquote.Name(role)+" TO app@localhost", "SET DEFAULT ROLE "+sqlquote.Name(role)+c.server.Pick(" FOR", " TO")+" app@localhost",
		"GRANT SELECT, SHOW VIEW ON *.* TO app@localhost", "GRANT UPDATE ("+sqlquote.Name(column)+") ON "+qualified+" TO app@localhost",
		"GRANT RELOAD, "+c.server.Pick("BINLOG ADMIN", "BACKUP_ADMIN, BINLOG_ADMIN")+" ON *.* TO app@localhost")
	if isMySQL {
		c.exec(root, "REVOKE SELECT ON "+sqlquote.Name(database)+".* FROM app@localhost")
	}
	app := c.login("app")
	for _, mode := range []string{"''", "ANSI_QUOTES"} {
		c.exec(app, "SET sql_mode="+mode)
		lines := slices.Concat(c.table(app, "SHOW GRANTS")...)
		held := grants.Read(lines...)
		for privilege, want := range map[string]bool{
			"SELECT": !isMySQL, "SHOW VIEW": true, "PROCESS": true, c.server.Pick("BINLOG ADMIN", "BINLOG_ADMIN"): true, "UPDATE": false, "SUPER": false,
		} {
			c.equal(privilege+" in "+strings.Join(lines, "\n"), held.Everywhere(privilege), want)
		}
		want := grants.List{{Privilege: "UPDATE (" + sqlquote.Name(column) + ")", On: qualified}}
		if isMySQL {
			want = slices.Insert(want, 0, grants.Grant{Privilege: "SELECT", On: sqlquote.Name(database) + ".*", Revoked: true})
		}
		c.equal("grants in the database", slices.DeleteFunc(held, func(g grants.Grant) bool { return g.Database() != database }), want)
		named := slices.ContainsFunc(lines, func(line string) bool { return grants.Role(line) != "" && sqlquote.Unquote(grants.Role(line)) == role })
		c.equal("a role of MariaDB", named, !isMySQL)
	}
	c.equal("root", grants.Read(slices.Concat(c.table(root, "SHOW GRANTS")...)...).Everywhere("SELECT"), true)
}

// events follows the first binary log from header to header.
func (c corpus) events() {
	const firstEvent, checksum = 4, 4
	log, err := os.ReadFile(filepath.Join(c.server.DataDir(), "binlog.000001"))
	c.must(err)
	var statements []string
	for at := uint32(firstEvent); int(at) < len(log); {
		h := binlogevent.HeaderOf(log[at:])
		if h.Server != serverID || h.Size < binlogevent.HeaderSize || h.End != at+h.Size {
			c.Fatalf("the event at %d has the header %+v", at, h)
		}
		again := make([]byte, binlogevent.HeaderSize)
		h.Put(again)
		c.equal("a rewritten header", again, log[at:][:binlogevent.HeaderSize])
		if body := log[at+binlogevent.HeaderSize : h.End-checksum]; h.Type == binlogevent.Query {
			_, in, statement := binlogevent.SplitQuery(body, false)
			statements = append(statements, string(in)+": "+string(statement))
			_, _, cut := binlogevent.SplitQuery(body[:len(body)-len(statement)-1], false)
			c.equal("the statement of a cut event", cut, []byte(nil))
		}
		at = h.End
	}
	if !slices.Contains(statements, database+": "+creation) {
		c.Errorf("the log has %q, want %q", statements, creation)
	}
}

func (c corpus) options(program string) {
	file := filepath.Join(c.TempDir(), "my.cnf")
	const text = "[mysqld]\ninit-connect = 'SET NAMES utf8mb4 -- a comment'\nskip_name_resolve\nloose-tmpdir=/a b/c=d\nsql_mode=\n"
	c.must(os.WriteFile(file, []byte(text), 0o600))
	printed, err := exec.CommandContext(c.Context(), program, "--defaults-file="+file, "--print-defaults").Output()
	c.must(err)
	var options [][3]any
	for _, option := range serveroptions.Split(string(printed)) {
		name, value, valued := serveroptions.Cut(option)
		options = append(options, [3]any{name, value, valued})
	}
	c.equal(string(printed), options, [][3]any{
		{"init_connect", "SET NAMES utf8mb4 -- a comment", true}, {"skip_name_resolve", "", false}, {"tmpdir", "/a b/c=d", true}, {"sql_mode", "", true},
	})
}

// A hosted server has privileges of its own, whose names may have digits.
func TestProvidersPrivileges(t *testing.T) {
	held := grants.Read("GRANT SELECT, LOAD FROM S3, REPLICATION SLAVE ON *.* TO 'admin'@'%' WITH GRANT OPTION")
	if !held.Everywhere("REPLICATION SLAVE") || !held.Everywhere("LOAD FROM S3") {
		t.Errorf("got %v", held)
	}
}
