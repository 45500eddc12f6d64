package dbserver

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

// sessionTimeout bounds one session of the administrator.
const sessionTimeout = time.Minute

// dictionaryTimeout bounds a query that reads the definitions of all tables.
const dictionaryTimeout = 30 * time.Minute

// Admin runs SQL on the local server as its administrator.
type Admin struct{ Socket, User, Password string }

// serverSocket matches a listening socket of a server in /proc/net/unix. otherSocket matches those that serve something else.
var (
	serverSocket = regexp.MustCompile(`(?m) 00010000 .* (/\S*(?:mysql|maria)\S*)$`)
	otherSocket  = regexp.MustCompile(`mysqlx|-extra|proxy|router`)
)

// FindSocket returns the socket of the host's only running server.
func FindSocket() (string, error) {
	table, err := os.ReadFile("/proc/net/unix")
	if err != nil {
		return "", err
	}
	return onlySocket(string(table))
}

func onlySocket(table string) (string, error) {
	var found []string
	for _, match := range serverSocket.FindAllStringSubmatch(table, -1) {
		if !otherSocket.MatchString(match[1]) && !slices.Contains(found, match[1]) {
			found = append(found, match[1])
		}
	}
	switch len(found) {
	case 0:
		return "", errors.New("no MariaDB or MySQL server seems to run on this host")
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("several servers run on this host, with the sockets %s", strings.Join(found, " and "))
}

// session is one connection to a server.
type session struct{ conn *sql.Conn }

// connect calls use with a session that ends after timeout at the latest.
func connect(ctx context.Context, cfg *driver.Config, timeout time.Duration, use func(context.Context, session) error) error {
	db, err := sqlconn.Open(cfg)
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("log in to %s as %s: %w", cfg.Addr, cfg.User, err)
	}
	defer conn.Close()
	return use(ctx, session{conn})
}

func (a Admin) config() *driver.Config {
	cfg := sqlconn.Config(a.User, a.Password, a.Socket, "")
	cfg.Net, cfg.MultiStatements = "unix", true // never TCP, even without a socket
	return cfg
}

// connect gives use a session that MariaDB's read_only does not stop.
func (a Admin) connect(ctx context.Context, use func(context.Context, session) error) error {
	return connect(ctx, a.config(), sessionTimeout, func(ctx context.Context, s session) error {
		if _, err := s.conn.ExecContext(ctx, accounts.SetRepairRole); err != nil && !mysql.Answered(err) {
			return fmt.Errorf("%s: %w", accounts.SetRepairRole, err)
		}
		return use(ctx, s)
	})
}

// Exec runs statements in one session.
func (a Admin) Exec(ctx context.Context, statements ...string) error {
	return a.connect(ctx, func(ctx context.Context, s session) error {
		for _, statement := range statements {
			if _, err := s.conn.ExecContext(ctx, statement); err != nil {
				public, _, _ := strings.Cut(statement, " IDENTIFIED ")
				return fmt.Errorf("%.120s: %w", public, err)
			}
		}
		return nil
	})
}

// formerNames gives MySQL's columns the names that MariaDB uses.
var formerNames = strings.NewReplacer("Source", "Master", "Replica_", "Slave_")

// row is one row of a result, by column. NULL is empty.
type row map[string]string

// query returns the rows of each statement.
func (a Admin) query(ctx context.Context, statements ...string) (results [][]row, err error) {
	err = a.connect(ctx, func(ctx context.Context, s session) error {
		for _, statement := range statements {
			rows, err := s.query(ctx, statement)
			if err != nil {
				return fmt.Errorf("%.60s: %w", statement, err)
			}
			results = append(results, rows)
		}
		return nil
	})
	return results, err
}

// table returns the rows of a query that may take long, by position.
func (a Admin) table(ctx context.Context, statement string) (rows [][]string, _ error) {
	err := connect(ctx, a.config(), dictionaryTimeout, func(ctx context.Context, s session) error {
		_, err := s.conn.ExecContext(ctx, "SET sql_mode = '', "+sqlconn.NoLimits)
		if err == nil {
			rows, err = sqlconn.Table(ctx, s.conn, statement)
		}
		return err
	})
	return rows, err
}

func (s session) query(ctx context.Context, statement string) (result []row, _ error) {
	records, err := sqlconn.Records(ctx, s.conn, statement)
	for _, record := range records {
		r := row{}
		for column, value := range record {
			r[formerNames.Replace(column)] = value
		}
		result = append(result, r)
	}
	return result, err
}
