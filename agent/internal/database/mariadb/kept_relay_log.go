package mariadb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// A kept relay log counts as received, and a drain applies it (R53). See refetch.go for how it comes to be.

// keptFor returns the kept log. It has a position only if the replica's source had all of it. r may be nil.
func (s *Server) keptFor(r *core.Replication) (core.KeptLog, error) {
	kept, err := s.Kept.Get()
	if r == nil || !slices.Contains(kept.Sources, r.Source()) {
		kept.GTID = ""
	}
	return kept, err
}

// withKept adds the kept log to a position, and reports whether that log has more.
func withKept(position string, kept core.KeptLog) (_ string, more bool, _ error) {
	if kept.GTID == "" {
		return position, false, nil
	}
	has, err1 := core.ParseGTIDPos(position)
	end, err2 := core.ParseGTIDPos(kept.GTID)
	if err := cmp.Or(err1, err2); err != nil || has.Covers(end) {
		return position, false, err
	}
	return has.Merge(end).String(), true, nil
}

// received returns the replica's positions, with the kept log.
func (c *session) received(ctx context.Context) (core.Received, error) {
	scan, err := c.inRelayLog(ctx)
	if err == nil {
		scan.GTID, _, err = withKept(scan.GTID, scan.kept)
	}
	return scan.Received, err
}

// State adds the kept log to what the replica has received, so that the high-water mark has it (R27).
func (s *Server) State(ctx context.Context) (core.State, error) {
	st, err := s.Roles.State(ctx)
	if err != nil {
		s.refetchFails.Store(false) // the next process gets its own attempt
		return st, err
	}
	r := st.Replication
	spare, err := s.keptIsSpare(r, st.GTIDSlavePos)
	s.dropDue.Store(spare || err != nil) // TendReceiver reports the error
	if r == nil || err != nil {
		return st, nil
	}
	kept, err := s.keptFor(r)
	if err == nil {
		r.GtidIOPos, _, err = withKept(r.GtidIOPos, kept)
	}
	if r.Receiving() && len(kept.Files) == 0 {
		s.refetchFails.Store(false)
	}
	return st, err
}

// keptIsSpare reports whether there is a kept log, and the replica has all of it without it. r may be nil.
func (s *Server) keptIsSpare(r *core.Replication, applied string) (bool, error) {
	kept, err := s.Kept.Get()
	if err != nil || len(kept.Files) == 0 {
		return false, err
	}
	has := applied
	if r.Receiving() && r.UsingGTID == core.UsingSlavePos {
		has = r.GtidIOPos
	}
	_, more, err := withKept(has, kept)
	return !more && err == nil, err
}

// TendReceiver also deletes the kept log once the backlog is back. State does not, because deleting a large file takes time.
func (s *Server) TendReceiver(ctx context.Context, may core.Turn) error {
	err := s.Roles.TendReceiver(ctx, may)
	if !s.dropDue.Swap(false) {
		return err
	}
	ctx, release, busy := may(ctx)
	if busy != nil {
		return cmp.Or(err, busy)
	}
	defer release()
	return errors.Join(err, s.change(ctx, "deleting the kept relay log", func(c *session) error {
		r, err := c.SingleSource(ctx)
		if err != nil {
			return err
		}
		_, _, applied, err := c.gtids(ctx)
		if err != nil {
			return err
		}
		if spare, err := s.keptIsSpare(r, applied); !spare {
			return err
		}
		return s.Kept.Drop()
	}))
}

// drain applies the relay log, and then the rest of the kept log. In that order a busy applier loses no work.
func (c *session) drain(ctx context.Context, timeout time.Duration) (core.Received, error) {
	end := time.Now().Add(timeout)
	rec, err := c.drainRelayLog(ctx, timeout)
	if err != nil {
		return rec, err
	}
	if kept, err := c.local.Kept.Get(); err != nil || kept.GTID == "" {
		return rec, err
	}
	r, err := c.Replica(ctx)
	if err != nil {
		return rec, err
	}
	kept, err := c.local.keptFor(r)
	if err != nil {
		return rec, err
	}
	if _, more, err := withKept(rec.Applied, kept); !more {
		return rec, err
	}
	if err := c.putBack(ctx, kept); err != nil {
		return rec, fmt.Errorf("put the kept relay log back: %w", err)
	}
	if rec, err = c.drainRelayLog(ctx, max(time.Until(end), core.LeastWait)); err != nil {
		return rec, err
	}
	return rec, c.local.Kept.Drop() // also if it had less than its record says: the high-water mark then refuses a failover
}

// putBack replaces an applied relay log by the kept one. The server caches the index of its relay log. So it makes empty
// files itself, and the kept ones take their names. The first and the last file stay, because the server has them open.
func (c *session) putBack(ctx context.Context, kept core.KeptLog) error {
	c.local.Log.Warn("the backlog was not fetched again in full: applying the kept relay log", "position", kept.GTID)
	if _, err := c.stopApplying(ctx); err != nil {
		return err
	}
	if err := c.Exec(ctx, "empty the relay log", "CHANGE MASTER TO MASTER_LOG_FILE='"+noSourceFile+"', MASTER_LOG_POS=4, MASTER_USE_GTID=no"); err != nil {
		return err
	}
	for range len(kept.Files) + 1 {
		if err := c.Exec(ctx, "begin a relay log file", "FLUSH LOCAL RELAY LOGS"); err != nil {
			return err
		}
	}
	files, err := c.local.RelayFiles(ctx, c.Session)
	if err != nil {
		return err
	}
	if want := len(kept.Files) + 2; len(files) < want {
		return fmt.Errorf("the relay log's index lists %d files instead of %d", len(files), want)
	}
	return kept.PutAt(files[1:])
}
