package core

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
)

// BinlogFiles lists, rotates and purges binary logs. These statements hang behind stalled commits, so only one is in
// flight. A statement that timed out may still take effect.
type BinlogFiles struct {
	s        *Server
	inFlight Question
}

// BinlogFiles does no I/O. Keep the result.
func (s *Server) BinlogFiles() *BinlogFiles { return &BinlogFiles{s, NewQuestion()} }

// CommittedEnd is the end of the last committed transaction in the binary log.
type CommittedEnd struct {
	Path   string
	Offset int64

	// Only MySQL has the other fields. Its Offset may lie behind commits that wait, which Executed lacks.
	ServerID         uint32
	ServerUUID       string
	Executed, Purged string
}

// Committed leaves out transactions that wait for a replica's acknowledgement, unlike SHOW MASTER STATUS.
// The exception is a rotation, which moves the end to the new file at once.
func (f *BinlogFiles) Committed(ctx context.Context) (CommittedEnd, error) {
	return Ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *Session) (end CommittedEnd, _ error) {
		dir, err := c.BinlogDirectory(ctx)
		if err != nil {
			return end, err
		}
		if end, err = c.dialect.Committed(ctx, c); end.Path != "" {
			end.Path = filepath.Join(dir, filepath.Base(end.Path))
		}
		return end, err
	})
}

// List returns the files' paths, oldest first.
func (f *BinlogFiles) List(ctx context.Context) ([]string, error) {
	return Ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *Session) ([]string, error) { return c.BinlogPaths(ctx) })
}

func (c *Session) BinlogPaths(ctx context.Context) (paths []string, _ error) {
	dir, err := c.BinlogDirectory(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	for _, r := range rows {
		paths = append(paths, filepath.Join(dir, filepath.Base(r["Log_name"])))
	}
	return paths, err
}

// Flush closes the current file. The statement is not replicated.
func (f *BinlogFiles) Flush(ctx context.Context) error {
	return f.exec(ctx, "flush binary logs", "FLUSH LOCAL BINARY LOGS")
}

// FlushRelay closes a replica's current relay log. The statement is not replicated.
func (f *BinlogFiles) FlushRelay(ctx context.Context) error {
	return f.exec(ctx, "flush relay logs", "FLUSH LOCAL RELAY LOGS")
}

// PurgeBefore removes all files before path. The server silently keeps a file that is in use.
func (f *BinlogFiles) PurgeBefore(ctx context.Context, path string) error {
	name, err := QuoteMax("binary log", filepath.Base(path), MaxPathLiteral)
	if err != nil {
		return err
	}
	purge := "PURGE BINARY LOGS TO " + name
	if err := f.exec(ctx, "purge binary logs", purge); err != nil {
		return err
	}
	if v, _ := f.s.Greeted(); v.Flavor != MariaDB || !v.AtLeast(11, 4) {
		return nil
	}
	left, err := f.List(ctx)
	if err != nil || slices.Index(left, path) <= 0 {
		return err
	}
	return f.exec(ctx, "purge expired binary logs", fmt.Sprintf(purgeAfterRefusal, purge))
}

// purgeAfterRefusal is for MariaDB from 11.4 on. Once its own expiry has kept a file for lack of replicas, it refuses PURGE
// for that file too. Setting max_binlog_total_size makes it forget that, but runs the expiry again, so both limits are off
// for that moment. It is one statement, so that the server restores the limits even if the agent dies.
const purgeAfterRefusal = `BEGIN NOT ATOMIC
DECLARE age BIGINT UNSIGNED DEFAULT @@global.binlog_expire_logs_seconds;
DECLARE total BIGINT UNSIGNED DEFAULT @@global.max_binlog_total_size;
DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET GLOBAL max_binlog_total_size=total; RESIGNAL; END;
SET GLOBAL binlog_expire_logs_seconds=0, GLOBAL max_binlog_total_size=0, GLOBAL binlog_expire_logs_seconds=age;
%s;
SET GLOBAL max_binlog_total_size=total;
END`

func (f *BinlogFiles) exec(ctx context.Context, what, statement string) error {
	_, err := Ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *Session) (struct{}, error) {
		_, err := c.BinlogDirectory(ctx)
		if err == nil {
			err = c.Exec(ctx, what, statement)
		}
		return struct{}{}, err
	})
	return err
}

// BinlogDirectory refuses a server that is unsupported or has no binary log.
func (c *Session) BinlogDirectory(ctx context.Context) (string, error) {
	if err := c.Supported(ctx); err != nil {
		return "", err
	}
	base, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err == nil && base == "" {
		err = fmt.Errorf("%w: set log_bin", ErrBinlogOff)
	}
	return filepath.Dir(base), err
}
