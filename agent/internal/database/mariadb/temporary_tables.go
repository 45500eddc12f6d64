package mariadb

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TemporaryTables reads the server's counters. It waits for no backup lock.
func (s *Server) TemporaryTables(ctx context.Context) (core.TemporaryTables, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return core.TemporaryTables{}, err
	}
	defer c.Close()
	t, err := c.temporaryTables(ctx)
	if err != nil {
		return t, fmt.Errorf("the temporary tables of %s: %w", s.Cfg.Address, err)
	}
	return t, nil
}

func (c *session) temporaryTables(ctx context.Context) (core.TemporaryTables, error) {
	v, err := c.Settings(ctx, "read the counters", `SHOW GLOBAL STATUS WHERE Variable_name IN
('Slave_open_temp_tables','Com_create_temporary_table','Binlog_snapshot_file','Binlog_snapshot_position')`)
	t := core.TemporaryTables{Open: v.Uint("Slave_open_temp_tables"), File: v["Binlog_snapshot_file"], Offset: v.Uint("Binlog_snapshot_position")}
	if err != nil || v.Uint("Com_create_temporary_table") == 0 {
		return t, err
	}
	format, err := c.Value(ctx, "read binlog_format", "SELECT @@global.binlog_format")
	if err != nil || format == "ROW" {
		return t, err
	}
	r, _, err := c.Replication(ctx)
	if err == nil && r == nil {
		t.Format = format
	}
	return t, err
}
