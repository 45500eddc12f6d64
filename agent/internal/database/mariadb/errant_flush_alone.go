package mariadb

import (
	"context"
	"errors"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// takeBackAlone is TakeBack for a replica whose source is gone, and reports whether the applier can go on. It needs no state
// of the source, because gtid_slave_pos omits local writes: the replica's own GTIDs beyond that position are errant.
// After a failure the replica is as before, so the caller reports the error of its applier.
func (s *Server) takeBackAlone(ctx context.Context, c *session) bool {
	source, err := c.stateBeforeLocalWrites(ctx)
	if err == nil {
		err = s.takeBack(ctx, c, source)
	}
	if err != nil && !errors.Is(err, core.ErrNoErrants) {
		s.Log.Warn("could not take back the local writes that have stopped the SQL thread", "error", err)
	}
	return err == nil
}

// stateBeforeLocalWrites returns gtid_binlog_state as it was before the replica's own writes beyond gtid_slave_pos. A former
// primary has earlier GTIDs of its own, and only its binary log still names the last of them.
func (c *session) stateBeforeLocalWrites(ctx context.Context) (core.GTIDState, error) {
	_, _, position, err := c.gtids(ctx)
	if err != nil {
		return nil, err
	}
	replicated, err := core.ParseGTIDState(position)
	if err != nil {
		return nil, err
	}
	own, logged, applied, err := c.errant(ctx, replicated, true)
	if err != nil {
		return nil, err
	}
	atMost, before := logged.Merge(nil), logged.Merge(nil)
	for _, g := range own {
		if o := (core.Origin{Domain: g.Domain, Server: g.Server}); g.Seq > applied[g.Domain].Seq {
			atMost[o] = applied[g.Domain].Seq
			delete(before, o)
		}
	}
	if before.Contains(logged) {
		return nil, core.ErrNoErrants
	}
	files, err := c.errantFiles(ctx, atMost)
	if err != nil {
		return nil, err
	}
	return before, c.eachBinlogEvent(ctx, files, func(row core.Record) error {
		named, err := gtidsOf(row)
		for o, seq := range named {
			if seq <= atMost[o] {
				before[o] = max(before[o], seq)
			}
		}
		return err
	})
}

// gtidsOf returns the GTIDs that a row of SHOW BINLOG EVENTS names.
func gtidsOf(row core.Record) (core.GTIDState, error) {
	switch info := row["Info"]; row["Event_type"] {
	case "Gtid_list":
		return core.ParseGTIDState(strings.Trim(info, "[]"))
	case "Gtid":
		_, g, err := parseGTIDEvent(info)
		return core.GTIDState{{Domain: g.Domain, Server: g.Server}: g.Seq}, err
	}
	return nil, nil
}
