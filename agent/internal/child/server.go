package child

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/serveroptions"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	pollInterval = 50 * time.Millisecond
	startTimeout = time.Hour // without progress
)

var errStopped = errors.New("the private server has stopped")

// Server is a private server. Its caller needs no password of the data, because the server starts with an account of its own.
type Server struct {
	Dir string // takes the socket and the init file
	// Grant is the SQL that creates the account. Its first argument is the account, and its second the password.
	Grant string
	// Run runs the server with Dir/socket and Dir/init.sql until it shuts down. The end of the context kills it.
	Run func(context.Context) error
}

// Visit starts the server, calls work, and shuts the server down cleanly. After an error it kills the server. work must drop the account.
func (s Server) Visit(ctx context.Context, work func(ctx context.Context, conn *sql.Conn, account string) error) error {
	dir, err := os.Open(s.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	socket := fmt.Sprintf("/proc/self/fd/%d/socket", dir.Fd()) // a socket's path must be short
	login := sqlconn.Config("zero_restore_"+rand.Text()[:8], accounts.NewPassword(), socket, "")
	account, init := login.User+"@localhost", filepath.Join(s.Dir, "init.sql")
	if err := os.WriteFile(init, fmt.Appendf(nil, s.Grant, account, login.Passwd), 0o600); err != nil {
		return err
	}
	defer os.Remove(init)
	running, stop := context.WithCancelCause(ctx)
	starting, started := progress.Watch(running, startTimeout)
	defer started()
	exit := make(chan error, 1)
	go func() {
		err := s.Run(progress.Observe(running, 0, func() { progress.Note(starting) }))
		stop(errors.Join(errStopped, err))
		exit <- err
	}()
	err = connect(starting, login, func(conn *sql.Conn) error {
		if err := work(running, conn, account); err != nil {
			return err
		}
		return Exec(ctx, conn, "SHUTDOWN")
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

// connect waits for the server to start.
func connect(ctx context.Context, login *mysql.Config, work func(*sql.Conn) error) error {
	db, err := sqlconn.Open(login)
	if err != nil {
		return err
	}
	defer db.Close()
	for {
		conn, err := db.Conn(ctx)
		if err == nil {
			defer conn.Close()
			return work(conn)
		}
		if _, refused := errors.AsType[*mysql.MySQLError](err); refused || !wait.Sleep(ctx, pollInterval) {
			return fmt.Errorf("log in to the private server: %w", err)
		}
	}
}

// Exec runs statements that hold no secret, because an error quotes its statement.
func Exec(ctx context.Context, conn *sql.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// Query returns rows by column name.
func Query(ctx context.Context, conn *sql.Conn, query string) ([]map[string]string, error) {
	list, err := sqlconn.Records(ctx, conn, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	return list, nil
}

// HostOptions returns what this host's option files give to a server program, by name with underscores.
func HostOptions(ctx context.Context, name, path string) (map[string]string, error) {
	var out strings.Builder
	err := Command{Name: name, Path: path, Args: []string{"--print-defaults"}, Stdout: &out, Log: &Log{}}.Run(ctx)
	options := map[string]string{}
	for _, option := range serveroptions.Split(out.String()) {
		if name, value, valued := serveroptions.Cut(option); valued {
			options[name] = value
		}
	}
	return options, err
}
