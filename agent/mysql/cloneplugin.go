package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// errRestartFailed ends a successful CLONE on a server without a supervisor. The server then shuts down.
const errRestartFailed = 3707

// pluginSession takes a connection that may change a MySQL server. Only an operator's request for a clone leads here.
func (s *Server) pluginSession(ctx context.Context) (*session, error) {
	c, err := s.session(ctx, s.work)
	if err == nil {
		c.anyFlavor = true
	}
	return c, err
}

// CloneInstance runs MySQL's CLONE INSTANCE, which deletes the server's data, copies the donor's, and ends the server.
// A nil error is no success, because the connection may end with the server: ask PluginStatus.
func (s *Server) CloneInstance(ctx context.Context, donor, user, password string) error {
	host, port, err := splitAddress(donor)
	if err != nil {
		return err
	}
	c, err := s.pluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.discard()
	was, err := c.value(ctx, "read super_read_only", "SELECT @@global.super_read_only")
	if err != nil {
		return err
	}
	if _, err := c.query(ctx, "allow the clone", "SET GLOBAL clone_valid_donor_list=?, GLOBAL super_read_only=0", donor); err != nil {
		return err
	}
	_, err = c.conn.ExecContext(ctx, "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? REQUIRE SSL", user, host, port, password)
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok && refusal.Number != errRestartFailed {
		return errors.Join(fmt.Errorf("clone instance: %w", err), c.exec(ctx, "restore super_read_only", "SET GLOBAL super_read_only="+bit(was == "1")))
	}
	return nil
}

// PluginStatus is MySQL's record of its last clone. The record survives a restart.
type PluginStatus struct {
	Began        string // identifies the clone; empty: none
	State        string // Not Started, In Progress, Completed or Failed
	Error, GTID  string
	Session      uint64
	Bytes, Total int64
}

// PluginStatus reads the state of MySQL's clone plugin.
func (s *Server) PluginStatus(ctx context.Context) (PluginStatus, error) {
	c, err := s.pluginSession(ctx)
	if err != nil {
		return PluginStatus{}, err
	}
	defer c.close()
	rows, err := c.query(ctx, "read the status of the clone plugin", `SELECT BEGIN_TIME, STATE, ERROR_MESSAGE, GTID_EXECUTED, PID, done, total
FROM performance_schema.clone_status, (SELECT SUM(DATA) done, SUM(ESTIMATE) total FROM performance_schema.clone_progress) p`)
	if err != nil || len(rows) == 0 {
		return PluginStatus{}, err
	}
	r := rows[0]
	return PluginStatus{r["BEGIN_TIME"], r["STATE"], r["ERROR_MESSAGE"], r["GTID_EXECUTED"], r.uint("PID"), int64(r.uint("done")), int64(r.uint("total"))}, nil
}

// KillClone interrupts the CLONE statement of a PluginStatus.
func (s *Server) KillClone(ctx context.Context, of PluginStatus) error {
	c, err := s.pluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	return c.exec(ctx, "interrupt the clone", fmt.Sprint("KILL QUERY ", of.Session))
}

// SaveAccounts returns statements that create the agent's and the replication account again on MySQL. The statements
// hold password hashes.
func (s *Server) SaveAccounts(ctx context.Context) (statements []string, err error) {
	c, err := s.pluginSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.discard()
	const what = "save zero's accounts"
	if err := c.exec(ctx, what, "SET SESSION print_identified_with_as_hex=1"); err != nil {
		return nil, err
	}
	accounts, err := c.query(ctx, what, "SELECT User, Host FROM mysql.user WHERE User IN (?, ?) AND User <> ''", s.cfg.User, s.cfg.ReplicationUser)
	if err != nil {
		return nil, err
	}
	for _, a := range accounts {
		create, err := c.value(ctx, what, "SHOW CREATE USER ?@?", a["User"], a["Host"])
		if err != nil {
			return nil, err
		}
		definition := strings.TrimPrefix(create, "CREATE USER ")
		statements = append(statements, "CREATE USER IF NOT EXISTS "+definition, "ALTER USER "+definition)
		grants, err := c.query(ctx, what, "SHOW GRANTS FOR ?@?", a["User"], a["Host"])
		if err != nil {
			return nil, err
		}
		for _, row := range grants {
			for _, grant := range row {
				statements = append(statements, grant)
			}
		}
	}
	return statements, nil
}

// RestoreAccounts runs the statements of SaveAccounts without the binary log, and turns super_read_only on.
func (s *Server) RestoreAccounts(ctx context.Context, statements []string) error {
	c, err := s.pluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.discard()
	const what = "restore zero's accounts"
	for _, statement := range append([]string{"SET SESSION sql_log_bin=0", "SET GLOBAL read_only=1, GLOBAL super_read_only=0"}, statements...) {
		if err = c.exec(ctx, what, statement); err != nil {
			break
		}
	}
	return errors.Join(err, c.exec(ctx, what, "SET GLOBAL super_read_only=1"))
}

// As returns the same server under another login. The caller closes the result.
func (s *Server) As(user string, password func() (string, error)) (*Server, error) {
	cfg := s.cfg
	cfg.User, cfg.Password, cfg.ReplicationUser, cfg.ReplicationPassword = user, password, "", nil
	return New(cfg)
}
