package sqlload

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// statementTimeout allows for the index of a large table.
const statementTimeout = 24 * time.Hour

// Errors of the server.
const (
	unknownDatabase = 1049
	rowTooLarge     = 1118
	incorrectValue  = 1366
	inTransaction   = 1568
)

func hasNumber(err error, number uint16) bool {
	return errors.Is(err, &driver.MySQLError{Number: number})
}

// session is the connection of a load.
type session struct {
	conn      *sql.Conn
	trial     bool // nothing is written
	mysql     bool
	maxPacket int
	mode      sqlquote.Mode
	writes    int
}

func (s *session) begin(ctx context.Context) error {
	// The program at the other end of a pipe may pause for long. Harmless warnings about BLOBs must not crowd out those of storedAsWritten.
	err := s.exec(ctx, "SET autocommit = 1, sql_log_bin = 1, sql_mode = DEFAULT, wait_timeout = 86400, max_error_count = 65535 /*M! , max_statement_time = 0 */")
	if err == nil {
		err = s.scan(ctx, "SELECT 1 /*M! - 1 */, @@max_allowed_packet", &s.mysql, &s.maxPacket)
	}
	if err != nil {
		return fmt.Errorf("prepare the session: %w", err)
	}
	return s.check(ctx)
}

// check reads the sql_mode, and refuses a session whose writes would not reach the replicas. MariaDB's read_only does not stop
// an administrator.
func (s *session) check(ctx context.Context) error {
	var writable, logged bool
	var mode string
	err := s.scan(ctx, "SELECT CONCAT(@@global.read_only) IN ('0', 'OFF'), @@sql_log_bin, @@sql_mode", &writable, &logged, &mode)
	switch {
	case err != nil:
		return err
	case !writable:
		return ErrReadOnly
	case !logged:
		return errors.New("an earlier statement has turned sql_log_bin off, so the replicas would miss the rest: remove it")
	}
	s.mode = sqlquote.Mode{ANSIQuotes: strings.Contains(mode, "ANSI_QUOTES"), NoBackslashEscapes: strings.Contains(mode, "NO_BACKSLASH_ESCAPES")}
	return nil
}

// write runs statements that may change data.
func (s *session) write(ctx context.Context, statements ...string) error {
	for _, text := range statements {
		if len(text)+1 >= s.maxPacket {
			return fmt.Errorf("the statement exceeds max_allowed_packet: run `zeroctl group set GROUP max_allowed_packet=%dM`", min(2*(len(text)>>20+1), maxStatement>>20))
		}
		if s.trial {
			continue
		}
		if err := s.check(ctx); err != nil {
			return err
		}
		s.writes++
		if err := s.exec(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

// storedAsWritten refuses the last statement if the server has replaced a value. A dump turns strict mode off, so that is only a warning.
func (s *session) storedAsWritten(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	warnings, err := s.conn.QueryContext(ctx, "SHOW WARNINGS")
	if err != nil {
		return fmt.Errorf("read the warnings: %w", err)
	}
	defer warnings.Close()
	for warnings.Next() {
		var level, message string
		var number int
		if err := warnings.Scan(&level, &number, &message); err != nil {
			return fmt.Errorf("read the warnings: %w", err)
		}
		if number == incorrectValue {
			return fmt.Errorf("%w (%s): dump again in the character set that the file names, and load that with --replace, or add --accept-replaced", ErrReplaced, message)
		}
	}
	return warnings.Err()
}

// committed refuses an open transaction, which the end of the session would roll back in silence.
func (s *session) committed(ctx context.Context) error {
	err := s.exec(ctx, "SET TRANSACTION READ WRITE")
	if hasNumber(err, inTransaction) {
		return fmt.Errorf("%w: its last transaction has no COMMIT", ErrCutOff)
	}
	return err
}

func (s *session) exec(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	_, err := s.conn.ExecContext(ctx, text)
	if errors.Is(err, driver.ErrInvalidConn) {
		return fmt.Errorf("the server has ended the session, as in a switch: %w", err)
	}
	return err
}

func (s *session) scan(ctx context.Context, query string, into ...any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return s.conn.QueryRowContext(ctx, query).Scan(into...)
}

// lookUp returns the first value of a query, if it has a row.
func (s *session) lookUp(ctx context.Context, query string) (value string, found bool, _ error) {
	err := s.scan(ctx, query+" LIMIT 1", &value)
	if errors.Is(err, sql.ErrNoRows) {
		return "", false, nil
	}
	return value, err == nil, err
}
