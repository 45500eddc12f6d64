package testkit

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"github.com/go-sql-driver/mysql"
)

// sqlTimeout bounds a statement whose context has no deadline.
const sqlTimeout = 30 * time.Second

// openSocket prepares root's pool without connecting. It discards the driver's log, because tests kill servers on purpose and callers get
// the error.
func openSocket(socket string, repairs bool) (*sql.DB, error) {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Net, cfg.Addr = "root", "unix", socket
	cfg.Timeout = AttemptTimeout
	cfg.InterpolateParams, cfg.MultiStatements = true, true
	cfg.Logger = &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, fmt.Errorf("root's connections to %s: %w", socket, err)
	}
	if repairs {
		connector = repairing{connector}
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(16)
	db.SetMaxIdleConns(1)
	return db, nil
}

// repairing gives each session the role with which root writes on a replica that has an agent. Other servers refuse that role.
type repairing struct{ driver.Connector }

func (r repairing) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := r.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	_, err = conn.(driver.ExecerContext).ExecContext(ctx, "SET ROLE zero_repair", nil)
	if _, refused := errors.AsType[*mysql.MySQLError](err); err != nil && !refused {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, sqlTimeout)
}

// Exec runs statements as root on a private connection, and stops at the first error. Session variables last for this call only. One
// string may hold several statements.
func (m *Instance) Exec(ctx context.Context, statements ...string) error {
	return m.session(ctx, statements, "", nil)
}

// session is Exec, followed by a query for one value in the same session. The query may be empty.
func (m *Instance) session(ctx context.Context, statements []string, query string, value *string) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	conn, err := m.db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", m.cfg.Name, err)
	}
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }() // discards the connection with its session
	for _, s := range statements {
		if _, err = conn.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("%s: %s: %w", m.cfg.Name, s, err)
		}
	}
	if query == "" {
		return nil
	}
	return conn.QueryRowContext(ctx, query).Scan(value)
}

// Value runs a query as root and returns the first column of the first row as text ("" for NULL). No row is sql.ErrNoRows.
func (m *Instance) Value(ctx context.Context, query string, args ...any) (string, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	var v sql.NullString
	if err := m.db.QueryRowContext(ctx, query, args...).Scan(&v); err != nil {
		return "", fmt.Errorf("%s: %s: %w", m.cfg.Name, query, err)
	}
	return v.String, nil
}

// Row runs a query as root and returns its first row by column name, NULL as "". It suits SHOW SLAVE STATUS and its like.
// No row is sql.ErrNoRows.
func (m *Instance) Row(ctx context.Context, query string, args ...any) (map[string]string, error) {
	rows, err := m.Rows(ctx, query, args...)
	if err == nil && len(rows) == 0 {
		err = fmt.Errorf("%s: %s: %w", m.cfg.Name, query, sql.ErrNoRows)
	}
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// Rows runs a query as root and returns all rows by column name, NULL as "".
func (m *Instance) Rows(ctx context.Context, query string, args ...any) ([]map[string]string, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	rows, err := m.db.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", m.cfg.Name, query, err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", m.cfg.Name, query, err)
	}
	var all []map[string]string
	for rows.Next() {
		values := make([]sql.NullString, len(names))
		targets := make([]any, len(names))
		for i := range values {
			targets[i] = &values[i]
		}
		if err := rows.Scan(targets...); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", m.cfg.Name, query, err)
		}
		row := make(map[string]string, len(names))
		for i, name := range names {
			row[name] = values[i].String
		}
		all = append(all, row)
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("%s: %s: %w", m.cfg.Name, query, err)
	}
	return all, nil
}
