package mysql

import (
	"context"
	"time"
)

// BinlogExpiry says when a server's binary logs should go.
type BinlogExpiry struct {
	Age   time.Duration // binlog_expire_logs_seconds; 0: no limit
	Bytes int64         // max_binlog_total_size; 0: no limit
	// NeedsReplicas means that the server applies these limits only while replicas are connected to it. That is the
	// default from MariaDB 11.4 on.
	NeedsReplicas bool
	Index         string // the file that lists the binary logs
}

// ReadBinlogExpiry asks the server, within the statement timeout.
func ReadBinlogExpiry(ctx context.Context, s *Server) (BinlogExpiry, error) {
	ctx, cancel := context.WithTimeout(ctx, s.shared().Cfg.StatementTimeout)
	defer cancel()
	c, err := s.shared().Session(ctx, s.shared().Work)
	if err != nil {
		return BinlogExpiry{}, err
	}
	defer c.Close()
	v, err := c.Settings(ctx, "read the expiry of binary logs", `SHOW GLOBAL VARIABLES WHERE Variable_name IN
('binlog_expire_logs_seconds','max_binlog_total_size','slave_connections_needed_for_purge','log_bin_index')`)
	return BinlogExpiry{
		Age: time.Duration(v.Uint("binlog_expire_logs_seconds")) * time.Second, Bytes: int64(v.Uint("max_binlog_total_size")),
		NeedsReplicas: v.Uint("slave_connections_needed_for_purge") > 0, Index: v["log_bin_index"],
	}, err
}
