package mariadb

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// binlogScanTimeout bounds the server's scan of one binary log file.
const binlogScanTimeout = 2 * time.Minute

// LoggedAt returns the GTID position at an offset of a binary log file.
func (s *Server) LoggedAt(ctx context.Context, file string, offset uint64) (core.GTIDPos, error) {
	quoted, err := core.QuoteMax("binary log", filepath.Base(file), core.MaxPathLiteral)
	if err != nil {
		return nil, err
	}
	c, err := s.workSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	c.Timeout = binlogScanTimeout
	text, err := c.Value(ctx, "find a GTID position", fmt.Sprintf("SELECT IFNULL(BINLOG_GTID_POS(%s, %d), 'gone')", quoted, offset))
	if err != nil {
		return nil, err
	}
	if text == "gone" {
		return nil, fmt.Errorf("the binary log %s has no offset %d: the file was purged or reset", quoted, offset)
	}
	return core.ParseGTIDPos(text)
}
