package mariadb

import (
	"context"
	"fmt"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// keepUnserved decides whether an unrecorded replica may change its source, which deletes its relay log. That log holds no
// only copy of an acknowledged write, so it need not be applied, and a MASTER_DELAY stays. But src must send it again.
//
// If src cannot, as after a clone or a purge, the replica keeps applying its relay log at its own pace. The result is then a
// *PositionTimeoutError: call Follow again.
func (s *Server) keepUnserved(ctx context.Context, c *session, r *core.Replication, src core.Source) error {
	refusal := s.serves(ctx, c, src)
	if core.ErrNumber(refusal) != core.NumFatalRead {
		return refusal
	}
	scan, err := c.inRelayLog(ctx)
	if err != nil {
		return err
	}
	if done, err := scan.Drained(); done || err != nil {
		return err // replication itself reports what src lacks
	}
	switch {
	case r.Applying():
	case r.SQLErrno != 0:
		return r.Err()
	case r.ReceiverRuns(): // a running IO thread keeps the relay log while the SQL thread starts
		err = c.Exec(ctx, "start sql thread", "START SLAVE SQL_THREAD")
	default:
		err = c.applyRelayLog(ctx, r, scan, r.SQLDelay)
	}
	if err != nil {
		return err
	}
	return &core.PositionTimeoutError{Want: scan.GTID, Have: scan.Applied, Behind: r.Behind(), Working: true}
}

// serves asks src for its binary log from this server's position, as replication would. The dump acknowledges nothing.
func (s *Server) serves(ctx context.Context, c *session, src core.Source) error {
	own, err := c.Value(ctx, "read position", "SELECT @@global.gtid_current_pos")
	if err != nil {
		return err
	}
	position, err := core.ParseGTIDPos(own)
	if err != nil {
		return err
	}
	return s.dumpFrom(ctx, c, src, position, false)
}

// dumpFrom asks src for its binary log from a position. With search it waits until src has found that very position.
func (s *Server) dumpFrom(ctx context.Context, c *session, src core.Source, position core.GTIDPos, search bool) error {
	own, err := c.Value(ctx, "read server_id", "SELECT @@global.server_id")
	if err != nil {
		return err
	}
	id, err := strconv.ParseUint(own, 10, 32)
	if err != nil {
		return fmt.Errorf("read server_id: %w", err)
	}
	source, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return err
	}
	defer source.End()
	err = source.Exec(ctx, "prepare the dump", "SET @master_binlog_checksum=@@global.binlog_checksum, @mariadb_slave_capability=4, "+
		"@slave_gtid_strict_mode=1, @slave_connect_state='"+position.String()+"'")
	if err != nil {
		return err
	}
	dump, timeout := source.Wire.Dump, s.Cfg.StatementTimeout
	if search {
		dump, timeout = source.Wire.DumpToTransaction, readFileTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	const firstEvent = 4 // after the file's magic number
	return dump(ctx, "", firstEvent, uint32(id)^core.OwnDumpID)
}
