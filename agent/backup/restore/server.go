package restore

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	pollInterval = 50 * time.Millisecond
	startTimeout = time.Hour
)

var errStopped = errors.New("the private server has stopped")

// session is the only connection to the private server.
type session struct {
	conn  *sql.Conn
	meter *meter // may be nil
}

// serve starts the private server, calls work, and shuts the server down cleanly. After an error it kills the server.
// The operator needs no password of the restored server: the session's account exists only until the login.
func serve(ctx context.Context, s *stage, zone string, options []string, work func(context.Context, session) error) error {
	dir, err := os.Open(s.path(""))
	if err != nil {
		return err
	}
	defer dir.Close()
	login := mysql.NewConfig()
	login.Net, login.Addr = "unix", fmt.Sprintf("/proc/self/fd/%d/socket", dir.Fd()) // a socket's path must be short
	login.User, login.Passwd, login.Logger = "zero_restore_"+rand.Text()[:8], "aZ9!"+rand.Text(), &mysql.NopLogger{}
	account := login.User + "@localhost"
	if err := errors.Join(
		os.WriteFile(s.path("init.sql"), fmt.Appendf(nil, "GRANT ALL ON *.* TO %s IDENTIFIED BY '%s';\n", account, login.Passwd), 0o600),
		os.WriteFile(s.path("relay.index"), []byte("../"+relayLog+"\n"), 0o600),
	); err != nil {
		return err
	}
	running, stop := context.WithCancelCause(ctx)
	exit := make(chan error, 1)
	go func() {
		err := mariabackup.ServeInZone(running, s.path(dataDir), zone, serverOptions(s, options)...)
		stop(errors.Join(errStopped, err))
		exit <- err
	}()
	err = connect(running, login, func(db session) error {
		if err := db.exec(running, "DROP USER "+account); err != nil {
			return err
		}
		if err := work(running, db); err != nil {
			return err
		}
		return db.exec(ctx, "SHUTDOWN")
	})
	if err == nil {
		return <-exit
	}
	if errors.Is(err, mysql.ErrInvalidConn) {
		wait.Sleep(running, time.Second) // a dying server's last words explain more
	}
	stop(err)
	<-exit
	return context.Cause(running)
}

// serverOptions puts the operator's options between the defaults and the options that a restore depends on.
func serverOptions(s *stage, own []string) []string {
	return slices.Concat([]string{
		"--innodb-flush-log-at-trx-commit=0", // a crash discards the directory anyway
		"--innodb-strict-mode=0", "--strict-password-validation=0", "--max-allowed-packet=1G",
	}, own, []string{ // paths start at the data directory
		"--pid-file=" + s.path("pid"), // a relative path would start at the caller's directory
		"--tmpdir=/proc/self/cwd",     // the data directory, whose own path may contain the separator ":"
		"--socket=../socket", "--init-file=../init.sql",
		"--relay-log=../relay", "--relay-log-index=../relay.index", "--relay-log-info-file=../relay.info", "--master-info-file=../master.info",
		"--replicate-same-server-id", "--slave-exec-mode=STRICT", "--slave-parallel-threads=0",
	})
}

// connect waits for the server to start.
func connect(ctx context.Context, login *mysql.Config, work func(session) error) error {
	connector, err := mysql.NewConnector(login)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		conn, err := db.Conn(ctx)
		if err == nil {
			defer conn.Close()
			return work(session{conn: conn})
		}
		if _, refused := errors.AsType[*mysql.MySQLError](err); refused || !wait.Sleep(ctx, pollInterval) {
			return fmt.Errorf("log in to the private server: %w", err)
		}
	}
}

func (s session) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// query returns rows by column name.
func (s session) query(ctx context.Context, query string) (list []map[string]string, err error) {
	rows, err := s.conn.QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	values := make([]any, len(columns))
	for i := range values {
		values[i] = new(sql.NullString)
	}
	for err == nil && rows.Next() {
		err = rows.Scan(values...)
		row := map[string]string{}
		for i, name := range columns {
			row[name] = values[i].(*sql.NullString).String
		}
		list = append(list, row)
	}
	return list, errors.Join(err, rows.Err())
}
