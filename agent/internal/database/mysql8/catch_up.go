package mysql8

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Supply readies a replica as the source of another replica's CatchUp, by applying its relay log. It refuses a server
// whose binary log would give less than the primary wrote (ErrFiltered, ErrBinlogOff). A set does not show which of the
// server's own transactions are errant, so CatchUp refuses those.
func (s *Server) Supply(ctx context.Context, timeout time.Duration) (rec core.Received, err error) {
	filters, err := s.Filters(ctx)
	if err == nil {
		err = s.RefuseFilters(filters)
	}
	if err != nil {
		return rec, err
	}
	err = s.Change(ctx, "supply", func(c *core.Session) error {
		defer s.Unblock(ctx)()
		logs, err := c.Value(ctx, "read log settings", "SELECT @@global.log_bin AND @@global.log_replica_updates")
		if err != nil {
			return err
		}
		if logs != "1" {
			return fmt.Errorf("%w for what the server replicates: set log_bin and log_replica_updates", core.ErrBinlogOff)
		}
		rec, err = s.drain(ctx, c, timeout)
		return err
	})
	return rec, err
}

// CatchUp fetches from another replica what this replica lacks, applies it, and stops receiving. It acknowledges nothing,
// lifts SOURCE_DELAY, and kills sessions that block the applier. The server keeps that source until Follow or Promote.
// The applier stops by itself at req.GTID. The receiver cannot, so CatchUp deletes what came later.
//
// After the timeout CatchUp returns a *PositionTimeoutError and the server goes on. Call CatchUp again, or StopReceiving.
func (s *Server) CatchUp(ctx context.Context, req core.CatchUpRequest) (rec core.Received, err error) {
	want, err := parseSet(req.GTID)
	if err != nil {
		return rec, fmt.Errorf("catch up: %w", err)
	}
	src := core.Source{Host: req.Host, Port: req.Port, Async: true}
	end := time.Now().Add(req.Timeout)
	left := func() time.Duration { return max(time.Until(end), core.LeastWait) }
	err = s.Change(ctx, "catch-up", func(c *core.Session) error {
		defer s.Unblock(ctx)()
		r, err := readRelay(ctx, c)
		if err != nil {
			return err
		}
		if r.Source() != src.Address() || !r.Running() && !r.executed.Covers(want) {
			// R27: the change deletes the relay log. The source may die, and this replica must not end with less than it had.
			if rec, err = s.drain(ctx, c, left()); err != nil {
				return err
			}
			if applied, err := parseSet(rec.Applied); err != nil || applied.Covers(want) {
				return err
			}
			s.Lifts.LiftingDelay(r.Replication)
			if err := s.repointTo(ctx, c, src, req.ServerID, want, left()); err != nil {
				return err
			}
		}
		if err := s.AwaitPosition(ctx, c, want, left()); err != nil {
			if r, _, unread := c.Replication(ctx); unread == nil && r != nil && r.IOErrno != 0 {
				return &core.ReplicationError{Thread: "io", Errno: r.IOErrno, Text: r.IOError}
			}
			return err
		}
		rec, err = s.endDetour(ctx, c)
		return err
	})
	return rec, err
}

// repointTo makes a drained replica replicate from another replica. A refusal by checkSupplier changes nothing.
func (s *Server) repointTo(ctx context.Context, c *core.Session, src core.Source, id string, until gtid.Set, timeout time.Duration) error {
	end := time.Now().Add(timeout)
	asking, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	if err := s.checkSupplier(asking, c, src, id, until); err != nil {
		return err
	}
	options, err := s.sourceOptions(ctx, src)
	if err != nil {
		return err
	}
	if err := (steps{s}).StopSource(ctx, c); err != nil {
		return err
	}
	if _, err := s.stopApplying(ctx, c); err != nil {
		return err
	}
	if err := s.repoint(ctx, c, src, append(options, "SOURCE_DELAY=0"), false); err != nil {
		return err
	}
	if err := c.Exec(ctx, "start the applier", startApplier+" UNTIL SQL_AFTER_GTIDS='"+until.String()+"'"); err != nil {
		return err
	}
	_, err = c.AwaitConnected(ctx, time.Until(end))
	return s.Explained(ctx, src, err)
}

// checkSupplier refuses a source that is another server (R24), and a fetch of transactions that either server wrote itself.
// A server drops those with its own server_id in silence (L3), and the source's own may be errant.
func (s *Server) checkSupplier(ctx context.Context, c *core.Session, src core.Source, id string, want gtid.Set) error {
	theirs, err := s.askSource(ctx, src)
	if err != nil {
		return fmt.Errorf("log in to %s: %w", src.Address(), err)
	}
	if id != "" && theirs.id != id {
		return fmt.Errorf("%w: the server at %s has the server_id %s, not %s", core.ErrReplication, src.Address(), theirs.id, id)
	}
	mine, err := readHistory(ctx, c)
	if err != nil {
		return err
	}
	if own := theirs.executed.From(mine.uuid).Minus(mine.executed); !own.Empty() {
		return fmt.Errorf("%w: this server lacks its own transactions %s, and only a rebuild can give them back", core.ErrReplication, own)
	}
	if local := theirs.executed.Union(want).From(theirs.uuid).Minus(mine.executed); !local.Empty() {
		return fmt.Errorf("%w: %s wrote %s itself", core.ErrErrant, src.Address(), local)
	}
	return nil
}

// endDetour stops a replica that has what it fetched, and deletes what it has received beyond that.
func (s *Server) endDetour(ctx context.Context, c *core.Session) (core.Received, error) {
	if err := s.EndReceiving(ctx, c); err != nil {
		return core.Received{}, err
	}
	r, err := s.stopApplying(ctx, c)
	if err == nil && !r.drained() {
		err = s.discardRelayLog(ctx, c)
	}
	if err != nil {
		return core.Received{}, err
	}
	return steps{s}.Received(ctx, c)
}
