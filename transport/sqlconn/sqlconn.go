package sqlconn

import (
	"context"
	"database/sql"

	"github.com/go-sql-driver/mysql"
)

// NoLimits follows SET. It keeps a site's global limits from cutting a result short or ending a wait. Each flavor reads one comment.
const NoLimits = "sql_big_selects=1, sql_select_limit=18446744073709551615 /*!80000 , max_execution_time=0 */ /*M! , max_statement_time=0 */"

// Config logs in over the socket, or without one at the address. The driver logs nothing, because the caller gets the errors.
func Config(user, password, socket, address string) *mysql.Config {
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr, c.Logger = user, password, "tcp", address, &mysql.NopLogger{}
	if socket != "" {
		c.Net, c.Addr = "unix", socket
	}
	return c
}

// Open does no I/O.
func Open(c *mysql.Config) (*sql.DB, error) {
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// Each passes the rows to visit, and closes them. NULL is nil. The values are valid only during the call.
func Each(rows *sql.Rows, visit func(columns []string, values []sql.RawBytes) error) error {
	defer rows.Close()
	columns, err := rows.Columns()
	values, targets := make([]sql.RawBytes, len(columns)), make([]any, len(columns))
	for i := range values {
		targets[i] = &values[i]
	}
	for err == nil && rows.Next() {
		if err = rows.Scan(targets...); err == nil {
			err = visit(columns, values)
		}
	}
	if err != nil {
		return err
	}
	return rows.Err()
}

// Table returns a whole result by position. NULL is empty.
func Table(ctx context.Context, conn *sql.Conn, query string) (table [][]string, _ error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	err = Each(rows, func(_ []string, values []sql.RawBytes) error {
		row := make([]string, len(values))
		for i, value := range values {
			row[i] = string(value)
		}
		table = append(table, row)
		return nil
	})
	return table, err
}

// Records returns a whole result by column name. NULL is empty.
func Records(ctx context.Context, conn *sql.Conn, query string) (list []map[string]string, _ error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	err = Each(rows, func(columns []string, values []sql.RawBytes) error {
		record := map[string]string{}
		for i, name := range columns {
			record[name] = string(values[i])
		}
		list = append(list, record)
		return nil
	})
	return list, err
}
