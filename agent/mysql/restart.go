package mysql

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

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
func (s *Server) PositionAtStart(ctx context.Context) (GTIDPos, error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return nil, err
	}
	defer c.close()
	pos, err := c.positionAtStart(ctx)
	if err != nil {
		return nil, fmt.Errorf("position of %s at its start: %w", s.cfg.Address, err)
	}
	return pos, nil
}

func (c *session) positionAtStart(ctx context.Context) (GTIDPos, error) {
	v, err := c.one(ctx, "read gtid_slave_pos", "SELECT @@global.gtid_slave_pos AS s, @@global.log_bin_basename AS base")
	if err != nil {
		return nil, err
	}
	pos, err := ParseGTIDPos(v["s"])
	if err != nil || v["base"] == "" { // without a binary log, only replication has a position
		return pos, err
	}
	began, err := c.stateAtStart(ctx, filepath.Dir(v["base"]))
	return pos.with(began.Set().Position()), err
}

// SkipSequence makes a read-only primary continue its GTIDs far past its own position and past (R29). In GTID strict mode
// the server then refuses every replica whose position lies in the gap, so no GTID names two transactions.
//
// Setting gtid_slave_pos raises the server's counters. A logged FLUSH then makes the gap of the server's own domain durable.
func (s *Server) SkipSequence(ctx context.Context, past GTIDPos) error {
	return s.change(ctx, "skipping GTIDs", func(c *session) error {
		if err := s.logApplied(ctx, c); err != nil {
			return err
		}
		v, err := c.one(ctx, "read gtid positions",
			"SELECT @@global.gtid_binlog_pos AS b, @@global.gtid_slave_pos AS s, @@global.server_id AS id, @@global.gtid_domain_id AS domain")
		if err != nil {
			return err
		}
		logged, err := ParseGTIDPos(v["b"])
		if err != nil {
			return err
		}
		applied, err := ParseGTIDPos(v["s"])
		if err != nil {
			return err
		}
		has := logged.Merge(applied)
		far := has.Merge(past).with(gtid.PositionOf(gtid.ID{Domain: uint32(v.uint("domain"))}))
		for domain, g := range far {
			far[domain] = GTID{Domain: domain, Server: uint32(v.uint("id")), Seq: afterGap(g.Seq, time.Now())}
		}
		if err := c.stopSource(ctx); err != nil { // the FLUSH must not wait for a replica
			return err
		}
		for _, pos := range []GTIDPos{far, has} {
			if err := c.exec(ctx, "set gtid_slave_pos", "SET GLOBAL gtid_slave_pos='"+pos.String()+"'"); err != nil {
				return err
			}
		}
		return c.exec(ctx, "log the first GTID after the gap", "FLUSH USER_RESOURCES")
	})
}

// Crashed reports whether the process before the running one ended without a shutdown. It reads the end of that process's
// last binary log, and says false if that file is gone.
func (s *Server) Crashed(ctx context.Context) (bool, error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return false, err
	}
	defer c.close()
	base, err := c.value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil {
		return false, err
	}
	logs, err := c.query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil {
		return false, err
	}
	path := func(i int) string { return filepath.Join(filepath.Dir(base), filepath.Base(logs[i]["Log_name"])) }
	for i := len(logs) - 1; i > 0; i-- {
		if !rotatedInto(path(i)) {
			stopped, err := endsWithStop(path(i - 1))
			return err == nil && !stopped, err
		}
	}
	return false, nil
}

// endsWithStop looks for a shutdown's event, which is only a header and perhaps a checksum. Its length is never encrypted.
func endsWithStop(path string) (bool, error) {
	const header, lengthAt, checksum = 19, 9, 4
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	var tail [header + checksum]byte
	if _, err := f.Seek(-int64(len(tail)), io.SeekEnd); err != nil {
		return false, err
	}
	if _, err := io.ReadFull(f, tail[:]); err != nil {
		return false, err
	}
	return binary.LittleEndian.Uint32(tail[lengthAt:]) == header+checksum || binary.LittleEndian.Uint32(tail[checksum+lengthAt:]) == header, nil
}
