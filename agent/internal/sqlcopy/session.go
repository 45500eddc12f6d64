package sqlcopy

import (
	"context"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/upstream"
	"github.com/zerokeeper/zero/transport/site"
)

// askLimit bounds a statement that reads no application's rows. A list of tables can take minutes.
const askLimit = 10 * time.Minute

// record is a row by column name.
type record = map[string]string

// session is a connection to the source.
type session struct {
	*upstream.Conn
	mysql bool // not MariaDB
}

func open(ctx context.Context, source site.Source) (s session, err error) {
	if s.Conn, err = upstream.Dial(ctx, source, func(c *driver.Config) { c.MultiStatements = true }); err != nil {
		return s, err
	}
	flavor, err := s.value(ctx, "SELECT 1 /*M! - 1 */") // a server may be set to report any version
	if err == nil {
		s.mysql = flavor == "1"
		err = s.exec(ctx, "SET character_set_results=binary, time_zone='+00:00', "+readingMode+", sql_quote_show_create=1, autocommit=1, "+
			"completion_type=0, sql_select_limit=18446744073709551615, sql_big_selects=1, wait_timeout=31536000, lock_wait_timeout=60, "+
			s.pick("max_statement_time=0, idle_transaction_timeout=0, idle_readonly_transaction_timeout=0",
				"max_execution_time=0 /*!80030 , show_gipk_in_create_table_and_information_schema=1 */"),
			"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
	}
	if err != nil {
		s.End()
	}
	return s, err
}

// readingMode leaves out a DATA DIRECTORY, which belongs to another host.
const readingMode = "sql_mode='NO_DIR_IN_CREATE'"

func (s session) pick(mariadb, mysql string) string {
	if s.mysql {
		return mysql
	}
	return mariadb
}

func (s session) exec(ctx context.Context, statements ...string) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return child.Exec(ctx, s.Conn.Conn, statements...)
}

func (s session) query(ctx context.Context, query string) ([]record, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	return child.Query(ctx, s.Conn.Conn, query)
}

// list runs a query with one column.
func (s session) list(ctx context.Context, query string) (values []string, _ error) {
	rows, err := s.query(ctx, query)
	for _, row := range rows {
		for _, value := range row {
			values = append(values, value)
		}
	}
	return values, err
}

// value runs a query with one column and at most one row.
func (s session) value(ctx context.Context, query string) (string, error) {
	values, err := s.list(ctx, query)
	return strings.Join(values, ""), err
}
