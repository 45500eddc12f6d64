package dump

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// MySQL has neither anonymous blocks nor EXECUTE IMMEDIATE, and prepares neither SIGNAL nor CREATE TRIGGER. This file has the ways around that.

const (
	// complaining begins a statement that fails with an error which quotes the text after it.
	complaining = "SET autocommit = "
	// complaintError is the start of that error.
	complaintError = "Variable 'autocommit' can't be set to the value of "
)

func isMySQL(ctx context.Context, conn *sql.Conn) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	var answer bool
	err := conn.QueryRowContext(ctx, "SELECT 1 /*M! - 1 */").Scan(&answer) // a server may be set to report any version
	return answer, err
}

// executeIfOK runs the statement text if @zero_ok is true, and otherwise fails with complaint. It chooses with PREPARE,
// because MySQL has no IF statement outside stored programs.
func (s *script) executeIfOK(ctx context.Context, text, complaint string) {
	s.send(ctx, fmt.Sprintf("SET @zero_step = IF(@zero_ok, %s, %s)", literal(text), literal(complaining+literal(complaint))))
	s.send(ctx, "PREPARE zero_step FROM @zero_step")
	s.send(ctx, "EXECUTE zero_step")
	if failure, ok := errors.AsType[*mysql.MySQLError](s.err); ok && failure.Message == complaintError+"'"+complaint+"'" {
		s.err = unmetCondition(complaint)
	}
}

// tryOnMySQL is tryProgram on MySQL. Only a load can go on after a refusal. A client of printed SQL stops there.
func (s *script) tryOnMySQL(ctx context.Context, text string, row record) {
	s.send(ctx, "SET @zero_why = NULL")
	s.send(ctx, sessionOf(row))
	if s.err != nil {
		return
	}
	err := s.sink.statement(ctx, text, true)
	refusal, refused := errors.AsType[*mysql.MySQLError](err)
	if !refused {
		s.err = err
	}
	s.send(ctx, "SET NAMES utf8mb4, "+sessionMode)
	if refused {
		s.send(ctx, "SET @zero_refused = @zero_refused + 1, @zero_why = "+literal(strings.ToValidUTF8(refusal.Message, "?")))
	}
}

// memberOnMySQL puts a member's number into a temporary table with the same column, and returns the member's literal.
func (d *dumper) memberOnMySQL(ctx context.Context, t table, column string, number uint64) (string, error) {
	name := Name{t.Database, "zero_sample_" + d.token}.sql()
	for _, statement := range []string{
		"DROP TEMPORARY TABLE IF EXISTS " + name,
		fmt.Sprintf("CREATE TEMPORARY TABLE %s SELECT %s FROM %s LIMIT 0", name, column, t.sql()),
		fmt.Sprintf("INSERT INTO %s (%s) VALUES (%d)", name, column, number),
	} {
		if _, err := d.from.conn.ExecContext(ctx, statement); err != nil {
			return "", fmt.Errorf("read the members of %s: %w", column, err)
		}
	}
	row, err := d.from.one(ctx, "SELECT HEX(CONCAT("+column+")) AS hex FROM "+name)
	return "X'" + row["hex"] + "'", err
}
