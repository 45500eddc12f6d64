package core

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/tuning"
)

// Reasons why SET GLOBAL has not changed a variable.
var (
	ErrNeedsRestart = errors.New("only a restart changes this variable")
	ErrNotNow       = errors.New("the server cannot change this variable at the moment")
)

const (
	numNeedsPrivilege   = 1227
	numReadOnlyVariable = 1238
	numPoolResizing     = 3166 // MySQL's warning
	numExpiryInDays     = 4113 // MySQL 8.0 has expire_logs_days, which binlog_expire_logs_seconds overrides only at a start

	// resizeTimeout allows for a buffer pool or a redo log that shrinks within the statement.
	resizeTimeout = 10 * time.Minute
)

var numeric = regexp.MustCompile(`^\d+(\.\d+)?$`)

// aside runs f on a connection of its own, so that a long statement takes none from a switch.
func (s *Server) aside(ctx context.Context, f func(*Session) error) error {
	lane := sql.OpenDB(s.connector)
	defer lane.Close()
	c, err := s.Session(ctx, lane)
	if err != nil {
		return err
	}
	defer c.Close()
	return f(c)
}

// TuningVariables reads the variables that a host group may set.
func (s *Server) TuningVariables(ctx context.Context) (tuning.Variables, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	rows, err := c.Query(ctx, "read the settings", tuning.Query(string(s.Flavor())))
	return tuning.VariablesOf(rows), err
}

// TryTimeZone fails for a zone that the server does not know.
func (s *Server) TryTimeZone(ctx context.Context, zone string) error {
	quoted, err := Quote(zone)
	if err != nil {
		return err
	}
	return s.aside(ctx, func(c *Session) error { return c.Exec(ctx, "time_zone", "SET SESSION time_zone = "+quoted) })
}

// SetGlobal changes a variable. That can take minutes, so it runs beside the agent's other operations. The exception is MySQL's
// max_binlog_size, which also sizes the relay logs: it locks the global variables and then the channels, START REPLICA does so in
// the other order, and the server hangs for good when they meet.
func (s *Server) SetGlobal(ctx context.Context, name, value string) error {
	if s.Flavor() == MySQL && name == "max_binlog_size" {
		return s.Change(ctx, "set "+name, func(c *Session) error { return c.setGlobal(ctx, name, value) })
	}
	return s.aside(ctx, func(c *Session) error { return c.setGlobal(ctx, name, value) })
}

func (c *Session) setGlobal(ctx context.Context, name, value string) (err error) {
	if !numeric.MatchString(value) {
		if value, err = Quote(value); err != nil {
			return err
		}
	}
	err = c.ExecWithin(ctx, resizeTimeout, "SET GLOBAL "+name, "SET GLOBAL "+sqlquote.Name(name)+" = "+value)
	if n := ErrNumber(err); n == numReadOnlyVariable || n == numNeedsPrivilege || n == numExpiryInDays {
		return fmt.Errorf("%w: %w", ErrNeedsRestart, err)
	} else if err != nil {
		return err
	}
	warnings, err := c.Query(ctx, "show warnings", "SHOW WARNINGS")
	for _, w := range warnings {
		if w.Uint("Code") == numPoolResizing {
			return ErrNotNow
		}
	}
	return err
}

// slowAppliers counts the threads of replication that would not stop at once.
const slowAppliers = `SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND (STATE LIKE 'Waiting for%lock' OR INFO IS NOT NULL
AND UPPER(INFO) REGEXP '(ALTER|CREATE|OPTIMIZE|REPAIR)[[:space:]]'
OR ID IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX WHERE trx_rows_modified > 1000 OR trx_state = 'LOCK WAIT'))`

// ApplierBusy reports whether a stop of the applier, or a global read lock, would wait long for it.
func ApplierBusy(ctx context.Context, c *Session) (bool, error) {
	slow, err := c.Value(ctx, "look at the applier", slowAppliers)
	return slow != "0", err
}

// SetAppliers changes the number of the applier's threads, for which it stops the applier. It returns ErrNotNow in place of a slow
// stop, behind which a failover would wait, and while the receiver is stopped, because MariaDB would then drop its relay log.
func (s *Server) SetAppliers(ctx context.Context, name, value string) error {
	return s.Change(ctx, "set "+name, func(c *Session) error {
		all, err := c.dialect.Connections(ctx, c)
		if err != nil {
			return err
		}
		if all.Channel.Applying() { // a standby's primary takes the value while it is a replica
			return ErrNeedsRestart
		}
		r := all.Default
		if !r.Applying() {
			return c.setGlobal(ctx, name, value)
		}
		slow, err := ApplierBusy(ctx, c)
		if err != nil {
			return err
		}
		if slow || !r.Receiving() {
			return ErrNotNow
		}
		if err := c.Exec(ctx, "stop applying", "STOP REPLICA SQL_THREAD"); err != nil {
			return err
		}
		return errors.Join(c.setGlobal(ctx, name, value), c.Exec(ctx, "start applying", "START REPLICA SQL_THREAD"))
	})
}

// ResetPersist removes a value of MySQL's SET PERSIST. That of a read-only variable needs the administrator.
func (s *Server) ResetPersist(ctx context.Context, dba DBA, name string) error {
	statement := "RESET PERSIST IF EXISTS " + sqlquote.Name(name)
	err := s.aside(ctx, func(c *Session) error { return c.Exec(ctx, statement, statement) })
	if !Answered(err) || dba.User == "" {
		return err
	}
	admin, err := dba.Open(ctx, s)
	if err != nil {
		return err
	}
	defer admin.Close()
	return admin.Exec(ctx, statement, statement)
}
