package dump

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// sessionMode is not strict, because a table may hold values that a strict session refuses. The checksum notices a changed value.
const sessionMode = "time_zone='+00:00', sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION'"

// statementTimeout is the least time that a statement gets.
const statementTimeout = 6 * time.Hour

// sink takes statements. A compound statement may contain semicolons.
type sink interface {
	statement(ctx context.Context, text string, compound bool) error
	// ask runs a query for at most one text. A sink that cannot answer leaves the text to its reader.
	ask(ctx context.Context, query string) (string, error)
}

type printed struct {
	*bufio.Writer
	mysql bool // for the client mysql
}

// checkLineEnds refuses a name that the client mysql would change without a warning. That client drops a backslash at the end of a line.
func checkLineEnds(text string) error {
	const dropped = "\\\n"
	if !strings.Contains(text, dropped) {
		return nil
	}
	scanner := sqlscan.New(text, sqlquote.Mode{})
	for token := scanner.Next(); token.Kind != sqlscan.End; token = scanner.Next() {
		if token.Kind == sqlscan.Quoted && strings.Contains(token.Text, dropped) {
			return fmt.Errorf("the client mysql would drop the backslash before the line break in the name %q: load it with --into instead", token.Text)
		}
	}
	return nil
}

func (p printed) statement(_ context.Context, text string, compound bool) (err error) {
	if p.mysql {
		if err := checkLineEnds(text); err != nil {
			return err
		}
	}
	if !compound {
		_, err = fmt.Fprintf(p, "%s;\n", text)
		return err
	}
	delimiter := ";;"
	for strings.Contains(text, delimiter) {
		delimiter += ";"
	}
	_, err = fmt.Fprintf(p, "DELIMITER %s\n%s\n%[1]s\nDELIMITER ;\n", delimiter, text)
	return err
}

func (p printed) ask(ctx context.Context, query string) (string, error) {
	return "", p.statement(ctx, query, false)
}

type loaded struct {
	conn  *sql.Conn
	began time.Time
}

func loadInto(conn *sql.Conn) loaded { return loaded{conn, time.Now()} }

// patience grows with the load, because a table's checksum reads all that the load has written.
func (l loaded) patience() time.Duration { return statementTimeout + 4*time.Since(l.began) }

func (l loaded) statement(ctx context.Context, text string, _ bool) error {
	ctx, cancel := context.WithTimeout(ctx, l.patience())
	defer cancel()
	_, err := l.conn.ExecContext(ctx, text)
	return err
}

func (l loaded) ask(ctx context.Context, query string) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.patience())
	defer cancel()
	if err = l.conn.QueryRowContext(ctx, query).Scan(&text); errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return text, err
}

// script sends nothing after its first error.
type script struct {
	sink  sink
	mysql bool // the statements are for MySQL, not for MariaDB
	err   error
}

func (s *script) send(ctx context.Context, text string) {
	if s.err == nil {
		s.err = s.sink.statement(ctx, text, false)
	}
}

// use chooses a database by its quoted name. MySQL's client runs a plain USE itself, and reads only one line of it.
func (s *script) use(ctx context.Context, database string) {
	text := "USE " + database
	if s.mysql && strings.Contains(database, "\n") {
		text = "/*! " + text + " */"
	}
	s.send(ctx, text)
}

// pick returns the text for the script's flavor.
func (s *script) pick(mariadb, mysql string) string {
	if s.mysql {
		return mysql
	}
	return mariadb
}

// sendIf runs a statement if a condition holds on the destination, and otherwise fails there with the complaint.
func (s *script) sendIf(ctx context.Context, condition, text, complaint string) {
	s.send(ctx, "SET @zero_ok = 0")
	s.send(ctx, "SET @zero_ok = ("+condition+")")
	if s.mysql {
		s.executeIfOK(ctx, text, complaint)
		return
	}
	s.send(ctx, fmt.Sprintf("EXECUTE IMMEDIATE IF(@zero_ok, %s, %s)", literal(text), literal("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = "+literal(complaint))))
}

// unmetCondition is the complaint of sendIf on MySQL, which cannot SIGNAL in a prepared statement.
type unmetCondition string

func (u unmetCondition) Error() string { return string(u) }

// isComplaint reports whether sendIf has failed because its condition did not hold.
func isComplaint(err error) bool {
	const signalled = 1644 // ER_SIGNAL_EXCEPTION
	_, unmet := errors.AsType[unmetCondition](err)
	return unmet || errors.Is(err, &mysql.MySQLError{Number: signalled})
}

// sessionOf returns the statement for the kind of session that first created a view or a stored program. row is that of SHOW CREATE.
func sessionOf(row record) string {
	var settings []string
	for _, name := range []string{"character_set_client", "collation_connection", "sql_mode", "time_zone"} {
		if value, ok := row[name]; ok {
			settings = append(settings, name+"="+literal(value))
		}
	}
	return "SET " + strings.Join(settings, ", ")
}

// sendCompound sends a statement that may contain semicolons, and then sets the session back.
func (s *script) sendCompound(ctx context.Context, text string) {
	if s.err == nil {
		s.err = s.sink.statement(ctx, text, true)
	}
	s.send(ctx, "SET NAMES utf8mb4, "+sessionMode)
}

// sendProgram creates a view or a stored program.
func (s *script) sendProgram(ctx context.Context, text string, row record) {
	s.send(ctx, sessionOf(row))
	s.sendCompound(ctx, withoutDefaultCompletion(text, row))
}

// tryProgram is like sendProgram, but goes on after a refusal. It leaves the reason or NULL in @zero_why, and counts in @zero_refused.
func (s *script) tryProgram(ctx context.Context, text string, row record) {
	if s.mysql {
		s.tryOnMySQL(ctx, text, row)
		return
	}
	s.send(ctx, "SET @zero_why = NULL, @zero_text = _binary"+literal(text))
	s.sendCompound(ctx, "BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR SQLEXCEPTION "+
		"BEGIN GET DIAGNOSTICS CONDITION 1 @zero_why = MESSAGE_TEXT; SET @zero_refused = @zero_refused + 1; END; "+sessionOf(row)+"; EXECUTE IMMEDIATE @zero_text; END")
}

var escapes = strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\x00", `\0`, "\n", `\n`, "\r", `\r`, "\x1a", `\Z`)

// literal quotes UTF-8 text for a session with sessionMode.
func literal(text string) string { return "'" + escapes.Replace(text) + "'" }

// matches returns a WHERE condition that selects n in a table of information_schema. The arguments name that table's
// columns.
func (n Name) matches(database, table string) string {
	if n.Table == "" {
		return database + " = " + literal(n.Database)
	}
	return fmt.Sprintf("%s = %s AND %s = %s", database, literal(n.Database), table, literal(n.Table))
}

// setUp prepares the destination's session.
func (s *script) setUp(ctx context.Context) {
	s.send(ctx, "SET NAMES utf8mb4")
	s.send(ctx, "SET "+sessionMode+s.pick(
		", foreign_key_checks=0, check_constraint_checks=0, autocommit=1, max_statement_time=0, @zero_whole=0, @zero_refused=0"+
			" /*M!100609 , explicit_defaults_for_timestamp=1 */",
		", foreign_key_checks=0, autocommit=1, max_execution_time=0, @zero_whole=0, @zero_refused=0, explicit_defaults_for_timestamp=1, "+longLists))
}
