package core

import (
	"context"
	"path/filepath"
)

// TextLogs returns the server's data directory, and the absolute paths of its slow log and its error log. A log that is
// off, or that goes to the standard error, is left out.
func (s *Server) TextLogs(ctx context.Context) (dataDir string, paths []string, err error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", nil, err
	}
	defer c.Close()
	row, err := c.One(ctx, "read the names of the logs", `SELECT @@global.datadir AS dir, @@global.log_error AS error,
IF(@@global.slow_query_log AND FIND_IN_SET('FILE', @@global.log_output), @@global.slow_query_log_file, '') AS slow`)
	if err != nil {
		return "", nil, err
	}
	for _, path := range []string{row["slow"], row["error"]} {
		switch {
		case path == "" || path == "stderr":
		case filepath.IsAbs(path):
			paths = append(paths, path)
		default:
			paths = append(paths, filepath.Join(row["dir"], path))
		}
	}
	return row["dir"], paths, nil
}

// ReopenLogs makes the server open its slow log and its error log again. The statement is not replicated.
func (s *Server) ReopenLogs(ctx context.Context) error {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Exec(ctx, "reopen the logs", "FLUSH LOCAL SLOW LOGS, ERROR LOGS")
}
