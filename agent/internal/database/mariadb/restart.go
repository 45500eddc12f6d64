package mariadb

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// sequenceGap is the least number of GTIDs that SkipSequence leaves out. No replica is that far ahead of a known position.
const sequenceGap = 1_000_000_000

// afterGap returns the sequence number at which a domain continues. The clock keeps two restores of one image apart,
// because no server commits a transaction per microsecond.
func afterGap(seq uint64, now time.Time) uint64 {
	return max(seq+sequenceGap, uint64(max(now.Unix(), 0))*1_000_000)
}

// PositionAtStart returns the position with which the running process started. Later writes of privileged accounts do
// not raise it. The result is later if the binary log of the start was purged.
func (s *Server) PositionAtStart(ctx context.Context) (core.GTIDPos, error) {
	c, err := s.session(ctx, s.Work)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	pos, err := c.positionAtStart(ctx)
	if err != nil {
		return nil, fmt.Errorf("position of %s at its start: %w", s.Cfg.Address, err)
	}
	return pos, nil
}

func (c *session) positionAtStart(ctx context.Context) (core.GTIDPos, error) {
	v, err := c.One(ctx, "read gtid_slave_pos", "SELECT @@global.gtid_slave_pos AS s, @@global.log_bin_basename AS base")
	if err != nil {
		return nil, err
	}
	pos, err := core.ParseGTIDPos(v["s"])
	if err != nil || v["base"] == "" { // without a binary log, only replication has a position
		return pos, err
	}
	began, err := c.stateAtStart(ctx, filepath.Dir(v["base"]))
	return core.Unite(pos, began.Set().Position()), err
}

// SkipSequence makes a read-only primary continue its GTIDs far past its own position and past (R29). In GTID strict mode
// the server then refuses every replica whose position lies in the gap, so no GTID names two transactions.
//
// Setting gtid_slave_pos raises the server's counters. A logged FLUSH then makes the gap of the server's own domain durable.
func (s *Server) SkipSequence(ctx context.Context, past core.GTIDPos) error {
	return s.change(ctx, "skipping GTIDs", func(c *session) error {
		if err := s.logApplied(ctx, c); err != nil {
			return err
		}
		v, err := c.One(ctx, "read gtid positions",
			"SELECT @@global.gtid_binlog_pos AS b, @@global.gtid_slave_pos AS s, @@global.server_id AS id, @@global.gtid_domain_id AS domain")
		if err != nil {
			return err
		}
		logged, err := core.ParseGTIDPos(v["b"])
		if err != nil {
			return err
		}
		applied, err := core.ParseGTIDPos(v["s"])
		if err != nil {
			return err
		}
		has := logged.Merge(applied)
		far := core.Unite(has.Merge(past), gtid.PositionOf(gtid.ID{Domain: uint32(v.Uint("domain"))}))
		for domain, g := range far {
			far[domain] = core.GTID{Domain: domain, Server: uint32(v.Uint("id")), Seq: afterGap(g.Seq, time.Now())}
		}
		if err := c.stopSource(ctx); err != nil { // the FLUSH must not wait for a replica
			return err
		}
		for _, pos := range []core.GTIDPos{far, has} {
			if err := c.Exec(ctx, "set gtid_slave_pos", "SET GLOBAL gtid_slave_pos='"+pos.String()+"'"); err != nil {
				return err
			}
		}
		return c.Exec(ctx, "log the first GTID after the gap", "FLUSH USER_RESOURCES")
	})
}
