package mariadb

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// inherit gives a clone its source's GTID history. A clone has a position (gtid_slave_pos) but an empty binary log, so
// its future replicas would all seem errant. A server that has logged anything is left alone.
func (s *Server) inherit(ctx context.Context, c *session, src core.Source) error {
	_, binlogState, slavePos, err := c.gtids(ctx)
	if err != nil || binlogState != "" || slavePos == "" || src.GTIDState == "" {
		return err
	}
	source, err := core.ParseGTIDState(src.GTIDState)
	if err != nil {
		return fmt.Errorf("state of the source: %w", err)
	}
	pos, err := core.ParseGTIDPos(slavePos)
	if err != nil {
		return err
	}
	if err := c.Exec(ctx, "take over the history of the source", "SET GLOBAL gtid_binlog_state='"+core.JoinGTIDs(history(source, pos))+"'"); err != nil {
		return err
	}
	s.Log.Info("a clone: it takes over the history of its source", "position", slavePos)
	return nil
}

// logApplied puts a restored server's position into its empty binary log, before the server logs anything as a primary.
// The log would otherwise lack the domains that nobody writes to, and the archive would take it for another branch.
func (s *Server) logApplied(ctx context.Context, c *session) error {
	_, binlogState, slavePos, err := c.gtids(ctx)
	if err != nil || binlogState != "" || slavePos == "" {
		return err
	}
	// The new state deletes the file that connected replicas read. A replica that connects at that very moment stops with
	// error 1236 until its agent starts it again, so none is disconnected earlier unless the server insists.
	defer s.EndDumps(ctx, c.Session, 0)
	own := core.Source{GTIDState: slavePos}
	if err := s.inherit(ctx, c, own); core.ErrNumber(err) == 0 {
		return err
	}
	s.EndDumps(ctx, c.Session, 0)
	return s.inherit(ctx, c, own)
}

// history is the state of a server that has replicated source up to pos. Under gtid_strict_mode a domain's sequence
// numbers only rise, across all origins.
func history(source core.GTIDState, pos core.GTIDPos) []core.GTID {
	var list []core.GTID
	for _, g := range listOf(source) {
		if p, ok := pos[g.Domain]; ok && g.Seq < p.Seq && g.Server != p.Server {
			list = append(list, g)
		}
	}
	for _, p := range pos {
		list = append(list, p)
	}
	return lastLast(list)
}

// lastLast sorts a state so that the last transaction of a domain comes last, as SET GLOBAL gtid_binlog_state wants it.
func lastLast(list []core.GTID) []core.GTID {
	slices.SortFunc(list, func(a, b core.GTID) int { return cmp.Or(cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Seq, b.Seq)) })
	return list
}
