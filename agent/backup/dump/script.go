package dump

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"
)

// sessionMode is not strict, because a table may hold values that a strict session refuses. The checksum notices a changed value.
const sessionMode = "time_zone='+00:00', sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION'"

// statementTimeout must suffice for the checksum of a large table.
const statementTimeout = 6 * time.Hour

// sink takes statements. A compound statement may contain semicolons.
type sink interface {
	statement(ctx context.Context, text string, compound bool) error
}

type printed struct{ *bufio.Writer }

func (p printed) statement(_ context.Context, text string, compound bool) (err error) {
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

type loaded struct{ conn *sql.Conn }

func (l loaded) statement(ctx context.Context, text string, _ bool) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	_, err := l.conn.ExecContext(ctx, text)
	return err
}

// script sends nothing after its first error.
type script struct {
	sink sink
	err  error
}

func (s *script) send(ctx context.Context, text string) {
	if s.err == nil {
		s.err = s.sink.statement(ctx, text, false)
	}
}

// sendIf runs a statement if a condition holds on the destination, and otherwise fails there with the complaint.
func (s *script) sendIf(ctx context.Context, condition, text, complaint string) {
	s.send(ctx, "SET @zero_ok = 0")
	s.send(ctx, "SET @zero_ok = ("+condition+")")
	s.send(ctx, fmt.Sprintf("EXECUTE IMMEDIATE IF(@zero_ok, %s, %s)", literal(text), literal("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = "+literal(complaint))))
}

// sendProgram creates a view or a stored program in the kind of session that first created it. row is that of SHOW CREATE.
func (s *script) sendProgram(ctx context.Context, text string, row record) {
	var settings []string
	for _, name := range []string{"character_set_client", "collation_connection", "sql_mode", "time_zone"} {
		if value, ok := row[name]; ok {
			settings = append(settings, name+"="+literal(value))
		}
	}
	if s.send(ctx, "SET "+strings.Join(settings, ", ")); s.err == nil {
		s.err = s.sink.statement(ctx, text, true)
	}
	s.send(ctx, "SET NAMES utf8mb4, "+sessionMode)
}

var escapes = strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\x00", `\0`, "\n", `\n`, "\r", `\r`, "\x1a", `\Z`)

// literal quotes UTF-8 text for a session with sessionMode.
func literal(text string) string { return "'" + escapes.Replace(text) + "'" }

// matches is the condition for n in two columns of information_schema.
func (n Name) matches(database, table string) string {
	if n.Table == "" {
		return database + " = " + literal(n.Database)
	}
	return fmt.Sprintf("%s = %s AND %s = %s", database, literal(n.Database), table, literal(n.Table))
}
