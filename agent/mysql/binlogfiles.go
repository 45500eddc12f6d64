package mysql

import (
	"context"
	"fmt"
	"path/filepath"
)

// BinlogFiles lists, rotates and purges binary logs. These statements hang behind stalled commits, so only one is in
// flight. A statement that timed out may still take effect.
type BinlogFiles struct {
	s        *Server
	inFlight question
}

// BinlogFiles does no I/O. Keep the result.
func (s *Server) BinlogFiles() *BinlogFiles { return &BinlogFiles{s, newQuestion()} }

// CommittedEnd is the end of the last committed transaction in the binary log.
type CommittedEnd struct {
	Path   string
	Offset int64
}

// Committed leaves out transactions that wait for a replica's acknowledgement, unlike SHOW MASTER STATUS.
// The exception is a rotation, which moves the end to the new file at once.
func (f *BinlogFiles) Committed(ctx context.Context) (CommittedEnd, error) {
	return ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *session) (end CommittedEnd, _ error) {
		dir, err := c.binlogDirectory(ctx)
		if err != nil {
			return end, err
		}
		rows, err := c.query(ctx, "read the committed position", "SHOW GLOBAL STATUS LIKE 'Binlog_snapshot_%'")
		for _, r := range rows {
			switch r["Variable_name"] {
			case "Binlog_snapshot_file":
				end.Path = filepath.Join(dir, filepath.Base(r["Value"]))
			case "Binlog_snapshot_position":
				end.Offset = int64(r.uint("Value"))
			}
		}
		return end, err
	})
}

// List returns the files' paths, oldest first.
func (f *BinlogFiles) List(ctx context.Context) ([]string, error) {
	return ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *session) ([]string, error) { return c.binlogPaths(ctx) })
}

func (c *session) binlogPaths(ctx context.Context) (paths []string, _ error) {
	dir, err := c.binlogDirectory(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := c.query(ctx, "show binary logs", "SHOW BINARY LOGS")
	for _, r := range rows {
		paths = append(paths, filepath.Join(dir, filepath.Base(r["Log_name"])))
	}
	return paths, err
}

// Flush closes the current file. The statement is not replicated.
func (f *BinlogFiles) Flush(ctx context.Context) error {
	return f.exec(ctx, "flush binary logs", "FLUSH LOCAL BINARY LOGS")
}

// PurgeBefore removes all files before path. The server silently keeps a file that is in use.
func (f *BinlogFiles) PurgeBefore(ctx context.Context, path string) error {
	name, err := quoteMax("binary log", filepath.Base(path), maxPathLiteral)
	if err != nil {
		return err
	}
	return f.exec(ctx, "purge binary logs", "PURGE BINARY LOGS TO "+name)
}

func (f *BinlogFiles) exec(ctx context.Context, what, statement string) error {
	_, err := ask(ctx, f.s, f.inFlight, func(ctx context.Context, c *session) (struct{}, error) {
		_, err := c.binlogDirectory(ctx)
		if err == nil {
			err = c.exec(ctx, what, statement)
		}
		return struct{}{}, err
	})
	return err
}

// binlogDirectory refuses a server that is unsupported or has no binary log.
func (c *session) binlogDirectory(ctx context.Context) (string, error) {
	if err := c.supported(ctx); err != nil {
		return "", err
	}
	base, err := c.value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err == nil && base == "" {
		err = fmt.Errorf("%w: set log_bin", ErrBinlogOff)
	}
	return filepath.Dir(base), err
}
