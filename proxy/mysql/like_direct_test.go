package mysql

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// prepared is a statement that is sent to be prepared, with one parameter of text, and executed.
type preparedStep struct{ text, arg string }

// say sends a statement, a text or a prepared one, and returns what a client reads of the answer.
func (c *rawClient) say(statement any) (answer string) {
	c.t.Helper()
	if s, ok := statement.(preparedStep); ok {
		c.send(packet.ComStmtPrepare, []byte(s.text)...)
		id := u32(prepared.LatestID)
		if h, err := c.l.Peek(5); err == nil && onMySQL(c.t) {
			id = slices.Clone(h.Data[1:])
		}
		answer = c.answerTo(packet.ComStmtPrepare) + "; "
		c.send(packet.ComStmtExecute, slices.Concat(id, []byte{0, 1, 0, 0, 0, 0, 1, 253, 0, byte(len(s.arg))}, []byte(s.arg))...)
	} else {
		c.send(packet.ComQuery, []byte(statement.(string))...)
	}
	for {
		r := c.result()
		answer += fmt.Sprintf("%v, %d affected, insert id %d, status %#x, %q; ", r.err, r.ok.Affected, r.ok.InsertID, r.ok.Status, r.rows)
		if r.err != nil || r.ok.Status&packet.StatusMoreResults == 0 {
			return answer
		}
	}
}

// TestMovedLikeDirect plays what users of other proxies have lost: settings, transactions, ids. The session is moved
// before each statement that finds no transaction open, and must answer as the server does.
func TestMovedLikeDirect(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	a.exec(t, "CREATE OR REPLACE TABLE shop.dirty (a INT)")
	writer := raw(t, a.addr, rawCaps)
	writer.must("BEGIN")
	writer.must("INSERT INTO dirty VALUES (1)")
	const isolation = "SELECT COUNT(*) FROM dirty" // 1 with READ UNCOMMITTED alone
	for name, script := range map[string][]any{
		"time zone, prepared":          {preparedStep{"SET time_zone = ?", "+05:00"}, "SELECT @@time_zone, FROM_UNIXTIME(0)", preparedStep{"SELECT FROM_UNIXTIME(?)", "0"}},
		"sql_mode, prepared":           {preparedStep{"SET SESSION sql_mode = ?", "ANSI_QUOTES"}, `SELECT "id" FROM ids`, "SELECT @@sql_mode"},
		"a setting put back":           {"SET @old = @@time_zone, time_zone = '+03:00'", "SET time_zone = @old", "SELECT @@time_zone, @old"},
		"settings of a pool":           {"SET @@SESSION.sql_mode = '', @@SESSION.auto_increment_increment = 2, @@SESSION.wait_timeout = 2147483", "SELECT @@sql_mode, @@auto_increment_increment, @@wait_timeout"},
		"timestamp":                    {"SET timestamp = 1563768000", "SELECT NOW() = FROM_UNIXTIME(1563768000)", "SET timestamp = DEFAULT", "SELECT NOW() = FROM_UNIXTIME(1563768000)"},
		"names":                        {"SET NAMES latin1", "SELECT HEX('\xe9'), @@collation_connection", "SET lc_time_names = 'de_DE'", "SELECT DAYNAME('2024-01-01')"},
		"last insert id":               {preparedStep{"INSERT INTO ids (a) VALUES (?)", "x"}, preparedStep{"SELECT LAST_INSERT_ID(), ?", "x"}, "SELECT @@identity", "INSERT INTO ids (a) VALUES (LAST_INSERT_ID())", "SELECT a FROM ids ORDER BY id"},
		"several statements":           {"INSERT INTO ids (a) VALUES ('x'); SELECT LAST_INSERT_ID()", "SELECT LAST_INSERT_ID()"},
		"insert id for one":            {"SET insert_id = 50", "INSERT INTO ids (a) VALUES ('x')", "INSERT INTO ids (a) VALUES ('y')", "SELECT * FROM ids"},
		"random seeds for one":         {"SET rand_seed1 = 5, rand_seed2 = 6", "SELECT RAND()"},
		"isolation for one":            {"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", "BEGIN", isolation, "COMMIT", "BEGIN", isolation, "ROLLBACK"},
		"isolation and BEGIN":          {"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; BEGIN", "INSERT INTO ids (a) VALUES ('x')", isolation, "ROLLBACK", "SELECT * FROM ids"},
		"ROLLBACK without auto":        {"SET autocommit = 0", preparedStep{"INSERT INTO ids (a) VALUES (?)", "x"}, "ROLLBACK", "SELECT * FROM ids", "COMMIT", "SET autocommit = 1", "SELECT @@autocommit"},
		"savepoints":                   {"BEGIN", "INSERT INTO ids (a) VALUES ('x')", "SAVEPOINT s", "INSERT INTO ids (a) VALUES ('y')", "ROLLBACK TO s", "COMMIT", "SELECT a FROM ids"},
		"XA":                           {"XA START 'x'", "INSERT INTO ids (a) VALUES ('x')", "SELECT a FROM ids", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'", "SELECT a FROM ids"},
		"DDL in a transaction":         {"BEGIN", "INSERT INTO ids (a) VALUES ('x')", "ALTER TABLE ids ADD b INT", "ROLLBACK", "SELECT a, b FROM ids"},
		"chained transactions":         {"BEGIN", "INSERT INTO ids (a) VALUES ('x')", "COMMIT AND CHAIN", "INSERT INTO ids (a) VALUES ('y')", "ROLLBACK", "SELECT a FROM ids"},
		"completion type":              {"SET completion_type = 1", "BEGIN", "COMMIT", "INSERT INTO ids (a) VALUES ('x')", "ROLLBACK AND NO CHAIN", "SELECT a FROM ids"},
		"read only for one":            {"SET TRANSACTION READ ONLY", "INSERT INTO ids (a) VALUES ('x')", "INSERT INTO ids (a) VALUES ('y')", "SELECT a FROM ids"},
		"isolation and access for one": {"SET TRANSACTION READ ONLY", "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", "BEGIN", isolation, "INSERT INTO ids (a) VALUES ('x')", "ROLLBACK"},
		"an error does not use it up":  {"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", "SELECT nonsense", "BEGIN", isolation, "ROLLBACK"},
		"a read uses it up":            {"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", "SELECT * FROM ids", "BEGIN", isolation, "ROLLBACK"},
		"insert id after an error":     {"INSERT INTO ids VALUES (1,'x')", "SET insert_id = 50", "INSERT INTO ids VALUES (1,'x')", "SELECT 1", "INSERT INTO ids (a) VALUES ('y')", "SELECT * FROM ids"},
		"variables in a query":         {"SELECT @n := COUNT(*) + 5 FROM ids", "INSERT INTO ids (a) VALUES (@n)", "SELECT a FROM ids"},
		"isolation by @@":              {"SET @@tx_isolation = 'READ-UNCOMMITTED'", "BEGIN", isolation, "COMMIT", "BEGIN", isolation, "ROLLBACK"},
		"read only by @@":              {"SET @@tx_read_only = 1", "SELECT * FROM ids", "INSERT INTO ids (a) VALUES ('x')", "SELECT a FROM ids"},
		"types of variables": {"SELECT SUM(15), CAST(1 AS UNSIGNED), CAST(NULL AS SIGNED), CAST(NULL AS DOUBLE), CAST(NULL AS DECIMAL) INTO @d, @u, @i, @f, @n",
			"SELECT @d/7, IFNULL(@i,1)/3, IFNULL(@f,1)/3, IFNULL(@n,1)/3", "SELECT @u-10"},
		"a role": {"SET ROLE NONE", "SELECT CURRENT_ROLE()"},
	} {
		t.Run(name, func(t *testing.T) {
			play := func(address string, before func()) (answers []string) {
				a.exec(t, "CREATE OR REPLACE TABLE shop.ids (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(20))")
				c := raw(t, address, rawCaps)
				for _, statement := range script {
					before()
					answers = append(answers, fmt.Sprintf("%v: %s", statement, c.say(statement)))
				}
				return answers
			}
			want := play(a.addr, func() {})
			got := play(p.addr, func() {
				if p.gate.InFlight() == 0 {
					p.moveTo(t, a.addr)
				}
			})
			for i := range want {
				if got[i] != want[i] {
					t.Errorf("moved  %s\ndirect %s", got[i], want[i])
				}
			}
		})
	}
}
