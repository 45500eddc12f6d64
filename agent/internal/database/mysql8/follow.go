package mysql8

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Follow orders its steps for the new primary's first commit, which waits for this replica's receiver. A running applier
// stays running where that is safe, because stopping it, deleting the relay log and starting it take tens of milliseconds.
// A stopped applier starts last.
func (t steps) Follow(ctx context.Context, c *core.Session, src core.Source, f *core.Following) error {
	options, err := t.sourceOptions(ctx, src)
	if err != nil {
		return err
	}
	if err := t.fenceUnlessFenced(ctx, c); err != nil {
		return err
	}
	if err := refuseIncomplete(ctx, c); err != nil {
		return err
	}
	r, err := c.SingleSource(ctx)
	if err != nil {
		return err
	}
	if src.Stopped {
		return t.storeSource(ctx, c, r, options, f)
	}
	same := r != nil && (src.Known || r.Source() == src.Address())
	already, err := t.follows(ctx, c, r, src)
	if err != nil {
		return err
	}
	var theirs gtid.Set
	if !already || src.GTIDState != "" {
		if theirs, err = t.compareWithSource(ctx, c, src, r, same); err != nil {
			return err
		}
	}
	if already {
		f.Already, f.Replication = true, r
		return nil
	}
	if r == nil || same { // a demotion or a drain does more than stop replication
		if err := core.Ready(ctx, src); err != nil {
			return err
		}
	}
	if t.ReceivesAlone(r, src) {
		return t.Explained(ctx, src, t.receiveAlone(ctx, c, src, options, f))
	}
	if t.OnlyStopped(r, src) {
		if started, err := t.receiveFirst(ctx, c, src, f); started || err != nil {
			return err
		}
	}
	defer t.Unblock(ctx)()
	applying := false
	if f.Demoted = r == nil; f.Demoted {
		err = noClientWaits(ctx, c)
	} else if applying, err = t.leaveSource(ctx, c, src, theirs, same); err == nil {
		err = t.restoreDelay(ctx, c)
	}
	if err == nil {
		err = t.repoint(ctx, c, src, options, applying)
	}
	if err != nil {
		return err
	}
	return t.Explained(ctx, src, t.finishFollowing(ctx, c, src, f))
}

// storeSource makes a former primary a replica whose threads are stopped. It leaves a replica alone, because the change would
// delete its relay log.
func (s *Server) storeSource(ctx context.Context, c *core.Session, r *core.Replication, options []string, f *core.Following) error {
	if r != nil {
		return nil
	}
	if err := noClientWaits(ctx, c); err != nil {
		return err
	}
	if err := s.demote(ctx, c, f); err != nil {
		return err
	}
	return c.Exec(ctx, "store the source", changeSource+strings.Join(append(options, "SOURCE_AUTO_POSITION=1"), ", "))
}

func (s *Server) fenceUnlessFenced(ctx context.Context, c *core.Session) error {
	if on, err := (steps{s}).Fenced(ctx, c); on || err != nil {
		return err
	}
	return s.BoundedReadOnly(ctx, c, new(core.FenceResult))
}

// follows reports whether everything is as Follow would make it.
func (s *Server) follows(ctx context.Context, c *core.Session, r *core.Replication, src core.Source) (bool, error) {
	if r == nil || r.Source() != src.Address() || r.OtherOptions != "" || r.UsingGTID != core.UsingSlavePos || s.LacksTLS(r) || r.Readdress || r.StaleLogin || !r.Running() {
		return false, nil
	}
	p, err := readPlugins(ctx, c)
	if want := !src.Async; err != nil || p.SourceEnabled || s.Cfg.SemiSync && (p.ReplicaEnabled != want || p.ReplicaActive != want) {
		return false, err
	}
	err = noteHeartbeat(ctx, c, r)
	return r.OtherOptions == "", err
}

// compareWithSource returns the source's transactions, and refuses a server that has others. MySQL itself lets an errant
// server follow and acknowledge (P2), so a source that does not say what it has is not followed.
func (s *Server) compareWithSource(ctx context.Context, c *core.Session, src core.Source, r *core.Replication, same bool) (gtid.Set, error) {
	mine, err := readHistory(ctx, c)
	if err != nil {
		return gtid.Set{}, err
	}
	if !mine.owned.Empty() && r == nil {
		if err := noClientWaits(ctx, c); err != nil {
			return gtid.Set{}, err
		}
	}
	theirs, err := parseSet(src.GTIDState)
	if err != nil {
		return theirs, fmt.Errorf("state of the source: %w", err)
	}
	has := mine.logged(r)
	if src.GTIDState == "" {
		source, err := s.askSource(ctx, src)
		if err != nil {
			if r != nil && !same { // nothing more may be acknowledged to the former primary
				err = errors.Join(err, steps{s}.StopReceiver(ctx, c))
			}
			return theirs, err
		}
		if source.uuid == mine.uuid || source.id == mine.id {
			return theirs, fmt.Errorf("%w, or the same server_uuid: change this server's, and restart it", core.ErrSameServerID)
		}
		theirs = source.logged(nil)
	} else if same && r.ReceiverRuns() { // transactions may have arrived since the source's state was read
		now, err := c.Replica(ctx)
		if err != nil {
			return theirs, err
		}
		arrived, _ := parseSet(now.Retrieved) // parsed before
		has = has.Minus(arrived)
	}
	return theirs, refuseErrant(has, theirs)
}

func refuseErrant(mine, theirs gtid.Set) error {
	if theirs.Covers(mine) {
		return nil
	}
	return core.NewErrantError(mine.Minus(theirs))
}

// askSource reads a source's history with the replication account. A failure has the error that a receiver would give.
func (s *Server) askSource(ctx context.Context, src core.Source) (history, error) {
	source, err := s.DialSource(ctx, src.Host, src.Port)
	if err == nil {
		defer source.End()
		return readHistory(ctx, source.Session)
	}
	if errors.Is(err, core.ErrTLS) || !errors.Is(err, core.ErrUnreachable) || ctx.Err() != nil {
		return history{}, err
	}
	errno := cmp.Or(core.ErrNumber(err), core.NumCannotConnect)
	if _, unresolved := errors.AsType[*net.DNSError](err); unresolved {
		errno = core.NumUnknownHost
	}
	return history{}, &core.ReplicationError{Thread: "io", Errno: uint(errno), Text: err.Error()}
}

// leaveSource stops the receiver, and reports whether the applier goes on with the relay log. If it does not, the change
// of the source deletes that log.
func (s *Server) leaveSource(ctx context.Context, c *core.Session, src core.Source, theirs gtid.Set, same bool) (applying bool, err error) {
	if same && !src.Unrecorded { // only the source and this relay log may have an acknowledged write
		err = s.keepReceived(ctx, c, src)
	} else {
		err = steps{s}.StopReceiver(ctx, c)
	}
	if err == nil {
		err = steps{s}.StopSource(ctx, c)
	}
	if err != nil {
		return false, err
	}
	r, err := readRelay(ctx, c)
	if err != nil {
		return false, err
	}
	// Another source is the new primary. It has every transaction that counts, and the rest would be errant.
	if r.UsingGTID == core.UsingSlavePos && (same || theirs.Covers(r.received)) {
		switch {
		case r.Applying() && r.drained():
			if half, err := endsWithHalf(ctx, c, r); !half || err != nil {
				return true, err
			}
		case r.Applying():
			return true, nil
		case r.SQLErrno == 0 && !r.drained(): // the source may have purged these transactions
			return true, s.startApplying(ctx, c)
		}
	}
	if r, err = s.stopApplying(ctx, c); err != nil || same {
		return false, err
	}
	return false, refuseErrant(r.executed, theirs) // the applier has worked since the first comparison
}

// keepReceived applies the relay log of a replica of src, and stops the receiver. If the applier fails, the receiver runs.
func (s *Server) keepReceived(ctx context.Context, c *core.Session, src core.Source) error {
	was, err := c.Replica(ctx)
	if err == nil && was.ReceiverRuns() && !was.Applying() && (was.SQLErrno != 0 || was.SQLDelay == 0) {
		err = s.startApplying(ctx, c)
	}
	if err == nil {
		err = s.ApplyWhileReceiving(ctx, c, was, src)
	}
	if err != nil {
		return err
	}
	_, err = s.drain(ctx, c, s.Cfg.StatementTimeout)
	// A crash may have torn the end of the relay log, and 8.0 could not apply what is received after that end.
	if v, _ := s.Greeted(); err == nil || was.UsingGTID != core.UsingSlavePos || !was.ReceiverRuns() && !v.AtLeast(8, 4) {
		return err
	}
	return s.ReceiveAgain(ctx, c, src, err)
}

// repoint changes the source of a replica that receives nothing, and starts the receiver.
func (s *Server) repoint(ctx context.Context, c *core.Session, src core.Source, options []string, applying bool) error {
	if err := core.Ready(ctx, src); err != nil {
		return err
	}
	if s.Cfg.SemiSync {
		if err := (steps{s}).SetReplica(ctx, c, !src.Async); err != nil {
			return err
		}
	}
	if !applying { // a running applier forbids the option, and has it already
		options = append(options, "SOURCE_AUTO_POSITION=1")
	}
	if err := c.Exec(ctx, "change the source", changeSource+strings.Join(options, ", ")); err != nil {
		return err
	}
	return c.Exec(ctx, "start the receiver", startReceiver)
}

// finishFollowing does what can wait until the receiver acknowledges. The applier starts even if the source does not
// answer, because the receiver keeps trying.
func (s *Server) finishFollowing(ctx context.Context, c *core.Session, src core.Source, f *core.Following) error {
	r, unconnected := c.AwaitConnected(ctx, s.ConnectTimeout(src.Address()))
	f.Replication = r
	if r == nil {
		return unconnected
	}
	if f.Demoted {
		if err := s.demote(ctx, c, f); err != nil {
			return err
		}
	}
	if !r.Applying() {
		if err := s.startApplying(ctx, c); err != nil {
			return err
		}
		now, err := c.Replica(ctx)
		if err != nil {
			return err
		}
		f.Replication = now
	}
	return cmp.Or(unconnected, f.Replication.Err())
}

// demote ends an old primary's event scheduler, open transactions and dump threads.
func (s *Server) demote(ctx context.Context, c *core.Session, f *core.Following) (err error) {
	if _, err := s.StopScheduler(ctx, c); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
	defer cancel()
	if f.Killed, err = s.endTransactions(bounded, c); errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", core.ErrFenceTimeout, err)
	} else if err != nil {
		return err
	}
	s.EndDumps(ctx, c, 0) // the new primary has all its transactions
	return nil
}

// sourceOptions returns the options of CHANGE REPLICATION SOURCE that a running applier permits. They hold a password: keep
// them out of logs and errors.
//
// From 8.1 a receiver gives up after ten tries (H4). Without TLS or the source's public key, caching_sha2_password fails
// once the source has restarted (H5).
func (s *Server) sourceOptions(ctx context.Context, src core.Source) ([]string, error) {
	options, err := s.SourceOptions(s.Addressed(ctx, src), "SOURCE", maxReplicationPassword)
	if err != nil {
		return nil, err
	}
	t, err := s.SourceTLS(ctx)
	if err != nil {
		return nil, err
	}
	if v, _ := s.Greeted(); t == nil {
		t = &core.ReplicationTLS{Enabled: v.AtLeast(9, 5)} // the server's default
	}
	var l core.Literals
	options = slices.Concat(options, []string{"SOURCE_RETRY_COUNT=0", "GET_SOURCE_PUBLIC_KEY=1"}, core.TLSOptions(*t, "SOURCE", l.Quote))
	return options, l.Err
}
