package mariadb

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// Supply readies a replica as the source of another replica's CatchUp. It applies the relay log as Drain does, because
// a server passes on only what is in its binary log. It refuses a server whose binary log would give another replica
// less than the primary wrote (ErrFiltered, ErrBinlogOff) or more (ErrErrant).
func (s *Server) Supply(ctx context.Context, timeout time.Duration) (core.Received, error) {
	filters, err := s.Filters(ctx)
	if err != nil {
		return core.Received{}, err
	}
	if err := s.RefuseFilters(filters); err != nil {
		return core.Received{}, err
	}
	var rec core.Received
	err = s.change(ctx, "supply", func(c *session) error {
		defer s.Unblock(ctx)()
		v, err := c.One(ctx, "read log settings", "SELECT @@global.log_bin AND @@global.log_slave_updates AS logs")
		if err != nil {
			return err
		}
		if !v.On("logs") {
			return fmt.Errorf("%w for what the server replicates: set log_bin and log_slave_updates", core.ErrBinlogOff)
		}
		if rec, err = c.drain(ctx, timeout); err != nil {
			return err
		}
		return c.onlyReplicated(ctx)
	})
	return rec, err
}

// onlyReplicated refuses a drained replica whose binary log ends with local writes.
func (c *session) onlyReplicated(ctx context.Context) error {
	logged, _, applied, err := c.gtids(ctx)
	if err != nil {
		return err
	}
	own, err1 := core.ParseGTIDPos(logged)
	replicated, err2 := core.ParseGTIDPos(applied)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	id, err := c.Value(ctx, "read server_id", "SELECT @@global.server_id")
	if err != nil {
		return err
	}
	if errant := core.Entries(own.Set().From(id).Minus(replicated.Set())); len(errant) > 0 {
		return &core.ErrantError{GTIDs: errant}
	}
	return nil
}

// CatchUp fetches from another replica what this replica lacks, applies it, and stops receiving. It acknowledges
// nothing, lifts MASTER_DELAY, and kills sessions that block the applier. The server keeps that source until Follow or
// Promote. It never takes more than req.GTID, even if nobody stops it: a later write on the source could be errant.
//
// After the timeout CatchUp returns a *PositionTimeoutError and the server goes on. Call CatchUp again, or StopReceiving.
func (s *Server) CatchUp(ctx context.Context, req core.CatchUpRequest) (core.Received, error) {
	want, err := core.ParseGTIDPos(req.GTID)
	if err != nil {
		return core.Received{}, fmt.Errorf("catch up: %w", err)
	}
	src := core.Source{Host: req.Host, Port: req.Port, Async: true}
	end := time.Now().Add(req.Timeout)
	left := func() time.Duration { return max(time.Until(end), core.LeastWait) }
	var rec core.Received
	err = s.change(ctx, "catch-up", func(c *session) error {
		defer s.Unblock(ctx)()
		r, err := c.Replica(ctx)
		if err != nil {
			return err
		}
		if r.Source() != src.Address() || !r.Running() {
			// R27: CHANGE MASTER deletes the relay log. The source may die, and this replica must not end with less than it had.
			if rec, err = c.drain(ctx, left()); err != nil {
				return err
			}
			if applied, err := core.ParseGTIDPos(rec.Applied); err != nil || applied.Covers(want) {
				return err
			}
			s.Lifts.LiftingDelay(r)
			if err := s.repointTo(ctx, c, src, req.ServerID, want, left()); err != nil {
				return err
			}
		}
		if err := c.local.AwaitPosition(ctx, c.Session, want.Set(), left()); err != nil {
			if r, _, unread := c.Replication(ctx); unread == nil && r != nil && r.IOErrno != 0 {
				return &core.ReplicationError{Thread: "io", Errno: r.IOErrno, Text: r.IOError}
			}
			return err
		}
		rec, err = c.drain(ctx, left())
		return err
	})
	return rec, err
}

// repointTo makes a drained replica replicate from another replica. A refusal by checkSupplier changes nothing.
func (s *Server) repointTo(ctx context.Context, c *session, src core.Source, id string, until core.GTIDPos, timeout time.Duration) error {
	end := time.Now().Add(timeout)
	if err := c.onlyReplicated(ctx); err != nil { // repoint would count a local write as received
		return err
	}
	asking, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	if err := s.checkSupplier(asking, c, src, id); err != nil {
		return err
	}
	options, err := s.sourceOptions(s.Addressed(ctx, src))
	if err != nil {
		return err
	}
	change, err := s.changeMaster(ctx, src, append(options, "MASTER_DELAY=0"), false)
	if err != nil {
		return err
	}
	if err := c.stopSource(ctx); err != nil {
		return err
	}
	start := "START SLAVE"
	if until != nil {
		start += " UNTIL master_gtid_pos='" + until.String() + "'"
	}
	s.Stops.ReleaseApplier() // the failover needs it
	if err := s.repoint(ctx, c, src, change, start, new(core.Following)); err != nil {
		return err
	}
	return s.Explained(ctx, src, c.awaitFetching(ctx, end))
}

// awaitFetching is awaitConnected for an IO thread that stops by itself, perhaps before the first look.
func (c *session) awaitFetching(ctx context.Context, end time.Time) error {
	for pauses := (wait.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}); ; {
		r, err := c.Replica(ctx)
		late := time.Now().After(end)
		switch {
		case err != nil:
			return err
		case r.IOErrno != 0 && (late || !r.ReceiverRuns() || !core.Retried(r.IOErrno)):
			return &core.ReplicationError{Thread: "io", Errno: r.IOErrno, Text: r.IOError}
		case r.IOErrno == 0 && (!r.ReceiverRuns() || r.SourceFile != ""):
			return nil
		case late:
			return fmt.Errorf("%w: io thread is %q", core.ErrSourceUnreachable, r.IORunning)
		case !wait.Sleep(ctx, pauses.Next()):
			return ctx.Err()
		}
	}
}

// checkSupplier refuses a source that is another server (R24), or that has transactions with this server's server_id
// which this server lacks. An old primary with a truncated binary log would skip those silently.
func (s *Server) checkSupplier(ctx context.Context, c *session, src core.Source, id string) error {
	source, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return fmt.Errorf("log in to %s: %w", src.Address(), err)
	}
	defer source.End()
	theirs, err := source.One(ctx, "ask the source what it has", "SELECT @@global.server_id AS id, @@global.gtid_binlog_state AS state")
	if err != nil {
		return err
	}
	if id != "" && theirs["id"] != id {
		return fmt.Errorf("%w: the server at %s has the server_id %s, not %s", core.ErrReplication, src.Address(), theirs["id"], id)
	}
	mine, err := c.One(ctx, "read position", "SELECT @@global.server_id AS id, @@global.gtid_slave_pos AS pos")
	if err != nil {
		return err
	}
	logged, err1 := core.ParseGTIDState(theirs["state"])
	applied, err2 := core.ParseGTIDPos(mine["pos"])
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if own := core.Entries(logged.Set().From(mine["id"]).Position().Minus(applied.Set())); len(own) > 0 {
		return fmt.Errorf("%w: this server lacks its own transactions up to %s, and only a primary can give them back", core.ErrReplication, core.JoinGTIDs(own))
	}
	return nil
}
