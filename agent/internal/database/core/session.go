package core

import (
	"context"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/distance"
	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/series"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

// maxRows bounds every answer: more connections, accounts or events than any
// server has.
const maxRows = 200_000

var errTooManyRows = errors.New("answer has too many rows")

type dialConfig struct {
	distances *distance.Table // measures each connection; optional

	address, socket, user string
	password              func() (string, error)
	tls                   *tls.Config
	timeout               time.Duration
	dialects              Dialects // for logIn; optional
	log                   hclog.Logger
	peer                  func(pid int)           // receives the PID behind a socket connection
	greeted               func(greeting)          // optional
	wrap                  func(net.Conn) net.Conn // optional
	route                 *resolve.Route          // receives how the server was reached; optional
}

// newConnector makes connections whose sessions are all alike: utf8mb4,
// NO_BACKSLASH_ESCAPES (see Quote), autocommit.
func newConnector(d dialConfig) (driver.Connector, error) {
	c := sqlconn.Config(d.user, "", d.socket, d.address)
	if d.socket == "" {
		c.TLS = d.tls
	}
	c.DialFunc = d.dial
	c.Timeout = d.timeout
	c.InterpolateParams = true
	c.Collation = "utf8mb4_general_ci"
	c.Params = map[string]string{ // the driver joins these in one SET
		"sql_mode": "'NO_BACKSLASH_ESCAPES'", "group_concat_max_len": "1048576", "autocommit": "1, " + sqlconn.NoLimits,
	}
	c.ConnectionAttributes = "program_name:zeroagent"
	c.Logger = driverLog{d.log}
	// Every connect reads the password, so a change needs no restart.
	err := c.Apply(mysql.BeforeConnect(func(_ context.Context, c *mysql.Config) error {
		p, err := d.password()
		if err != nil {
			return fmt.Errorf("read password of %s: %w", d.user, err)
		}
		c.Passwd = p
		return nil
	}))
	if err != nil {
		return nil, fmt.Errorf("mysql config: %w", err)
	}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, fmt.Errorf("mysql config: %w", err)
	}
	return connector, nil
}

// connect dials the server. If DNS fails, it may use the name's last good address. With d.route it reports that there, and
// the caller must check that the right server has answered.
func (d dialConfig) connect(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if d.route == nil {
		return dialLocal(ctx, network, address)
	}
	conn, *d.route, err = dialer.Dial(ctx, network, address)
	return conn, err
}

// dial connects and reports the peer's PID and greeting.
func (d dialConfig) dial(ctx context.Context, network, address string) (net.Conn, error) {
	began := time.Now()
	conn, err := d.connect(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if d.distances != nil {
		d.distances.Measure(d.address, conn, time.Since(began))
	}
	if network == "unix" && d.peer != nil {
		if pid, err := peerPID(conn); err == nil { // without the PID the server cannot be killed, which raises an alarm
			d.peer(pid)
		}
	}
	if d.wrap != nil {
		return d.wrap(conn), nil
	}
	return &greetedConn{Conn: conn, tell: d.greeted}, nil
}

// Session is one connection, held by one operation.
type Session struct {
	Conn      *sql.Conn
	Timeout   time.Duration
	local     *Server // nil on another server
	anyFlavor bool    // the operation is made for MySQL, so exec accepts an unsupported server
	dialect   Dialect // of the server that greeted
}

// Close returns the connection to its lane.
func (c *Session) Close() { _ = c.Conn.Close() }

// Discard closes the connection instead of pooling it, for a session that may hold a lock.
func (c *Session) Discard() {
	_ = c.Conn.Raw(func(any) error { return driver.ErrBadConn })
	_ = c.Conn.Close()
}

// Exec runs a modifying statement within the statement timeout. Errors carry the label what, never the statement.
// An unsupported server is sent nothing.
func (c *Session) Exec(ctx context.Context, what, statement string) error {
	return c.ExecWithin(ctx, c.Timeout, what, statement)
}

// ExecWithin is Exec with another timeout.
func (c *Session) ExecWithin(ctx context.Context, timeout time.Duration, what, statement string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s: not sent: %w", what, err)
	}
	if c.local != nil && !c.anyFlavor {
		if err := c.local.Unsupported(); err != nil {
			return fmt.Errorf("%s: not sent: %w", what, err)
		}
	}
	return c.noting(ctx, statement, func() error {
		if _, err := c.Conn.ExecContext(ctx, statement); err != nil {
			return ExecError(what, err)
		}
		return nil
	})
}

// Record is one row by column name, without the NULLs.
type Record map[string]string

// Uint reads a number.
func (r Record) Uint(column string) uint64 {
	n, _ := strconv.ParseUint(r[column], 10, 64) // an absent or foreign value counts as 0
	return n
}

// On reads a switch.
func (r Record) On(column string) bool { return r[column] == "ON" || r[column] == "1" }

// ReadOnly reads the column read_only, which has more values than On knows.
func (r Record) ReadOnly() bool { return series.ReadOnly(r["read_only"]) }

// Query reads the whole answer, within the statement timeout.
func (c *Session) Query(ctx context.Context, what, query string, args ...any) ([]Record, error) {
	var list []Record
	err := c.Each(ctx, what, query, func(r Record) error {
		if len(list) == maxRows {
			return errTooManyRows
		}
		list = append(list, r)
		return nil
	}, args...)
	return list, err
}

// Each streams any number of rows to f. Rows delivered before an error are valid.
func (c *Session) Each(ctx context.Context, what, query string, f func(Record) error, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	rows, err := c.Conn.QueryContext(ctx, query, args...)
	if err == nil {
		err = sqlconn.Each(rows, func(columns []string, values []sql.RawBytes) error {
			r := make(Record, len(columns))
			for i, value := range values {
				if value != nil {
					r[columns[i]] = string(value)
				}
			}
			return f(r)
		})
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// One reads a single row.
func (c *Session) One(ctx context.Context, what, query string, args ...any) (Record, error) {
	list, err := c.Query(ctx, what, query, args...)
	if err != nil {
		return nil, err
	}
	if len(list) != 1 {
		return nil, fmt.Errorf("%s: %d rows instead of one", what, len(list))
	}
	return list[0], nil
}

// Value reads a single value.
func (c *Session) Value(ctx context.Context, what, query string, args ...any) (string, error) {
	r, err := c.One(ctx, what, query, args...)
	if err != nil {
		return "", err
	}
	for _, v := range r {
		return v, nil
	}
	return "", nil
}

// Settings reads an answer of SHOW VARIABLES or SHOW STATUS as one record.
func (c *Session) Settings(ctx context.Context, what, query string) (Record, error) {
	list, err := c.Query(ctx, what, query)
	if err != nil {
		return nil, err
	}
	all := make(Record, len(list))
	for _, r := range list {
		all[r["Variable_name"]] = r["Value"]
	}
	return all, nil
}

// Grants reads the privileges of the session's account and of its active roles.
func (c *Session) Grants(ctx context.Context) (held grants.List, _ error) {
	err := c.Each(ctx, "show grants", "SHOW GRANTS", func(r Record) error {
		held = append(held, grants.Read(slices.Collect(maps.Values(r))...)...)
		return nil
	})
	return held, err
}

func (c *Session) ReadOnly(ctx context.Context) (bool, error) {
	v, err := c.Value(ctx, "read read_only", "SELECT @@global.read_only")
	return series.ReadOnly(v), err
}
