package mysql

import (
	"context"
	"fmt"
	"path/filepath"
)

// TemporaryTables describes the temporary tables that replicate as statements. No copy of a server has such a table, so
// the statements that use it afterwards fail on the copy.
type TemporaryTables struct {
	Open uint64 // on a replica; MariaDB does not count them on a primary
	// Format is the binlog_format of a primary that may have such tables: it is not ROW, and a session has created one.
	Format string

	// The end of the binary log at that moment.
	File   string
	Offset uint64
}

// At reports whether the binary log ended at an offset of a file, which may have a directory.
func (t TemporaryTables) At(file string, offset uint64) bool {
	return t.Offset == offset && filepath.Base(t.File) == filepath.Base(file)
}

// TemporaryTables reads the server's counters. It waits for no backup lock.
func (s *Server) TemporaryTables(ctx context.Context) (TemporaryTables, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return TemporaryTables{}, err
	}
	defer c.close()
	t, err := c.temporaryTables(ctx)
	if err != nil {
		return t, fmt.Errorf("the temporary tables of %s: %w", s.cfg.Address, err)
	}
	return t, nil
}

func (c *session) temporaryTables(ctx context.Context) (TemporaryTables, error) {
	v, err := c.settings(ctx, "read the counters", `SHOW GLOBAL STATUS WHERE Variable_name IN
('Slave_open_temp_tables','Com_create_temporary_table','Binlog_snapshot_file','Binlog_snapshot_position')`)
	t := TemporaryTables{Open: v.uint("Slave_open_temp_tables"), File: v["Binlog_snapshot_file"], Offset: v.uint("Binlog_snapshot_position")}
	if err != nil || v.uint("Com_create_temporary_table") == 0 {
		return t, err
	}
	format, err := c.value(ctx, "read binlog_format", "SELECT @@global.binlog_format")
	if err != nil || format == "ROW" {
		return t, err
	}
	r, _, err := c.replication(ctx)
	if err == nil && r == nil {
		t.Format = format
	}
	return t, err
}
