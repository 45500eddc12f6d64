package compare

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/redact"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

const (
	statementLimit = 10 * time.Second // the server ends a longer SELECT
	answerGrace    = 5 * time.Second  // after that limit, until a silent server counts as unreachable
	maxReason      = 600              // bytes

	// printAlike are the settings on which the query for a checksum depends.
	printAlike = "NAMES utf8mb4, sql_mode='NO_BACKSLASH_ESCAPES', time_zone='+00:00'"

	// null stands for NULL in a result.
	null = "\x00"
)

// Error numbers of the servers.
var (
	timedOut = []uint16{1969, 3024, 1028}
	// A lock was not granted, or DDL came between two statements.
	disturbed = []uint16{1205, 1213, 1412, 1684, 1146, 1049, 1054, 1176, 4124}
	// The server shuts down, or a fence has killed the statement.
	interrupted = []uint16{1053, 1317, 1927, 4031}
	// MySQL 8.4 draws a plugin for an unknown account, and answers 1524 if that is the disabled mysql_native_password.
	refused = []uint16{1045, 1130, 1524, 1698, 1820, 1862, 3118, 4151}
	// These quote a value, or a statement with the keys of a chunk. The others name only tables, columns and accounts.
	quoting = []uint16{1064, 1292, 1300, 1366, 1367, 1411, 1525, 1690, 1918, 1977, 3140, 3141, 3854}
)

func isOneOf(err error, numbers []uint16) bool {
	e, ok := errors.AsType[*driver.MySQLError](err)
	return ok && slices.Contains(numbers, e.Number)
}

// obstacle is an error that concerns a whole server. It says nothing about the table in work.
type obstacle api.CompareObstacle

func (o *obstacle) Error() string { return o.Server + ": " + o.Reason }

// obstacles returns those in a tree of errors.
func obstacles(err error) (list []api.CompareObstacle) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			list = append(list, obstacles(err)...)
		}
	} else if o, ok := errors.AsType[*obstacle](err); ok {
		list = append(list, api.CompareObstacle(*o))
	}
	return list
}

func reason(err error) string {
	return clip.Marked(strings.ReplaceAll(err.Error(), "\n", "; "), maxReason)
}

// server is one session on a server.
type server struct {
	address string
	conn    *sql.Conn
	end     func()

	mysql                     bool
	version, serverID, thread string
	abandoned                 bool // a statement may still run

	fastest    time.Duration // of all statements, and so about one round trip
	statements int           // since the last call of networkTime
}

// prepare gives the session the settings under which all servers print a value alike.
func (s *server) prepare(ctx context.Context) error {
	row, err := s.row(ctx, "SELECT VERSION(), @@server_id, CONNECTION_ID()")
	if err != nil {
		return err
	}
	s.mysql, s.serverID, s.thread = !strings.Contains(row[0], "MariaDB"), row[1], row[2]
	s.version, _, _ = strings.Cut(row[0], "-")
	return s.exec(ctx, "SET "+printAlike+", sql_quote_show_create=1, completion_type=0, "+
		"lock_wait_timeout=1, innodb_lock_wait_timeout=1, net_write_timeout=3, "+idleLong+", "+s.pick(
		fmt.Sprint("query_cache_type=0, system_versioning_asof=DEFAULT, max_statement_time=", statementLimit.Seconds()),
		fmt.Sprint("max_execution_time=", statementLimit.Milliseconds(), " /*!80030 , show_gipk_in_create_table_and_information_schema=1 */")),
		"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
}

func (s *server) pick(mariadb, mysql string) string {
	if s.mysql {
		return mysql
	}
	return mariadb
}

// within makes the server end a statement after limit. MySQL can do that only for a SELECT.
func (s *server) within(limit time.Duration, statement string) string {
	if !s.mysql {
		return fmt.Sprintf("SET STATEMENT max_statement_time=%.3f FOR %s", limit.Seconds(), statement)
	}
	if rest, ok := strings.CutPrefix(statement, "SELECT "); ok {
		return fmt.Sprintf("SELECT /*+ MAX_EXECUTION_TIME(%d) */ %s", limit.Milliseconds(), rest)
	}
	return statement
}

// each gives visit every row of a result. It reuses the slices.
func (s *server) each(ctx context.Context, query string, visit func(columns, row []string)) error {
	ctx, cancel := context.WithTimeout(ctx, statementLimit+answerGrace)
	defer cancel()
	began := time.Now()
	rows, err := s.conn.QueryContext(ctx, query)
	if err != nil {
		return s.failed(err)
	}
	took := time.Since(began)
	s.fastest = min(cmp.Or(s.fastest, took), took)
	s.statements++
	var row []string
	return s.failed(sqlconn.Each(rows, func(columns []string, values []sql.RawBytes) error {
		row = row[:0]
		for _, value := range values {
			text := null
			if value != nil {
				text = string(value)
			}
			row = append(row, text)
		}
		visit(columns, row)
		return nil
	}))
}

func (s *server) failed(err error) error {
	if err == nil {
		return nil
	}
	if _, answered := errors.AsType[*driver.MySQLError](err); answered && !isOneOf(err, interrupted) {
		if isOneOf(err, quoting) {
			err = redact.Statement(err)
		}
		return fmt.Errorf("%s: %w", s.address, err)
	}
	s.abandoned = s.abandoned || errors.Is(err, context.Canceled)
	return &obstacle{Server: s.address, Kind: api.ObstacleUnreachable, Reason: reason(err)}
}

func (s *server) rows(ctx context.Context, query string) (rows [][]string, err error) {
	err = s.each(ctx, query, func(_, row []string) { rows = append(rows, slices.Clone(row)) })
	return rows, err
}

func (s *server) row(ctx context.Context, query string) ([]string, error) {
	rows, err := s.rows(ctx, query)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("%s: %.30s has returned no row", s.address, query)
	}
	return rows[0], nil
}

func (s *server) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.each(ctx, statement, func(_, _ []string) {}); err != nil {
			return err
		}
	}
	return nil
}

// dictionary reads information_schema, which leaves out a table that it cannot lock, and only warns of that.
func (s *server) dictionary(ctx context.Context, query string) ([][]string, error) {
	rows, err := s.rows(ctx, query)
	if err != nil || s.mysql {
		return rows, err
	}
	warnings, err := s.rows(ctx, "SHOW WARNINGS")
	for _, w := range warnings {
		if slices.Contains([]string{"1205", "1213", "1684", "1969"}, w[1]) {
			return nil, fmt.Errorf("%s: %w: %s", s.address, errChanging, w[2])
		}
	}
	return rows, err
}

// onAll calls f for all servers at once.
func onAll[T any](servers []*server, f func(*server) (T, error)) ([]T, error) {
	results, errs := make([]T, len(servers)), make([]error, len(servers))
	var all sync.WaitGroup
	for i, s := range servers {
		all.Go(func() { results[i], errs[i] = f(s) })
	}
	all.Wait()
	return results, errors.Join(errs...)
}

func doAll(servers []*server, f func(*server) error) error {
	_, err := onAll(servers, func(s *server) (struct{}, error) { return struct{}{}, f(s) })
	return err
}

func allEqual[T comparable](values []T) bool {
	return !slices.ContainsFunc(values, func(v T) bool { return v != values[0] })
}

// sidesOf groups the servers that have equal values.
func sidesOf[T comparable](servers []*server, values []T) (sides [][]string) {
	var seen []T
	for i, v := range values {
		side := slices.Index(seen, v)
		if side < 0 {
			side, seen, sides = len(seen), append(seen, v), append(sides, nil)
		}
		sides[side] = append(sides[side], servers[i].address)
	}
	return sides
}

// quote needs NO_BACKSLASH_ESCAPES.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
