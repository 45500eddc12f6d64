package mysql

import (
	"context"
	"fmt"
	"path/filepath"
	"time"
)

// binlogScanTimeout bounds the server's scan of one binary log file.
const binlogScanTimeout = 2 * time.Minute

// Provenance is what a restore must know about the server of a backup.
type Provenance struct {
	ServerID            uint32 `json:"serverId"`
	Version             string `json:"version"`
	State               string `json:"state"` // gtid_binlog_state
	LowerCaseTableNames int    `json:"lowerCaseTableNames"`
}

// Provenance describes the server. It returns ErrBinlogOff for a server without a binary log.
func (s *Server) Provenance(ctx context.Context) (Provenance, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return Provenance{}, err
	}
	defer c.close()
	r, err := c.one(ctx, "describe the server", "SELECT @@global.server_id AS id, @@version AS v, @@log_bin AS logs, "+
		"@@global.gtid_binlog_state AS st, @@lower_case_table_names AS lc")
	if err == nil && !r.on("logs") {
		err = fmt.Errorf("%w: set log_bin", ErrBinlogOff)
	}
	return Provenance{uint32(r.uint("id")), r["v"], r["st"], int(r.uint("lc"))}, err
}

// LoggedAt returns the GTID position at an offset of a binary log file.
func (s *Server) LoggedAt(ctx context.Context, file string, offset uint64) (GTIDPos, error) {
	quoted, err := quoteMax("binary log", filepath.Base(file), maxPathLiteral)
	if err != nil {
		return nil, err
	}
	c, err := s.workSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	c.timeout = binlogScanTimeout
	text, err := c.value(ctx, "find a GTID position", fmt.Sprintf("SELECT IFNULL(BINLOG_GTID_POS(%s, %d), 'gone')", quoted, offset))
	if err != nil {
		return nil, err
	}
	if text == "gone" {
		return nil, fmt.Errorf("the binary log %s has no offset %d: the file was purged or reset", quoted, offset)
	}
	return ParseGTIDPos(text)
}
