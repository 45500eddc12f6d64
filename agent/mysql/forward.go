package mysql

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Each method of this file forwards an operation of the roles to the server's flavor.

// State reads the state in four round trips, plus one while the binary log does not advance. For an unreachable server
// Reachable is false, and the error says why.
func (s *Server) State(ctx context.Context) (State, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return State{Address: s.Address()}, fmt.Errorf("state of %s: %w", s.Address(), err)
	}
	st, err := f.State(ctx)
	if err == nil {
		st.Empty, err = hasEmptyMark(st, &s.shared().Unmarked)
	}
	return st, s.shared().Screen(st, err)
}

// Binlog reads the position of a role. It returns ErrBinlogOff for a master
// without a binary log and ErrNotReplica for a slave without a source.
func (s *Server) Binlog(ctx context.Context, role Role) (Binlog, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Binlog{}, err
	}
	return f.Binlog(ctx, role)
}

// Readers lists the sessions that may acknowledge this server's commits (R28). A session that comes or goes meanwhile
// can make one reading inconsistent.
func (s *Server) Readers(ctx context.Context) (Readers, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Readers{}, err
	}
	return f.Readers(ctx)
}

// Absent reports whether a replica has no connection to this server. upTo is the last GTID position that an absent
// replica may have acknowledged. A connection to a dead host lasts for minutes, so cut kills the connections from the
// replica's host. A live replica reconnects.
func (s *Server) Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return "", false, err
	}
	return f.Absent(ctx, id, host, cut)
}

// Activity reads the counters. It fails if the server's process is not visible.
func (s *Server) Activity(ctx context.Context) (Activity, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Activity{}, err
	}
	return f.Activity(ctx)
}

// ClientView reads the settings, filters and events that clients depend on.
func (s *Server) ClientView(ctx context.Context) (api.ClientView, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return api.ClientView{}, err
	}
	return f.ClientView(ctx)
}

// Filters returns the server's replication and binary log filters by name. It uses no cached answer.
func (s *Server) Filters(ctx context.Context) (map[string]string, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.Filters(ctx)
}

// Fence removes write access, reversibly and in bounded time. It stops the scheduler, sets read_only=1 and kills the
// sessions that could still write. Plain readers continue.
//
// ErrFenceTimeout means that a session outlasted the bound; nothing has changed if the result's ReadOnly is false.
// ErrPreparedXA, ErrEventsEnabled and ErrWaitingForAck are refusals, the last possibly after read_only=1. ErrUnknown
// means that even read_only is unknown.
func (s *Server) Fence(ctx context.Context, o FenceOptions) (FenceResult, error) {
	f, err := s.inner().Greet(ctx, s.shared().Urgent)
	if err != nil {
		return FenceResult{}, err
	}
	return f.Fence(ctx, o)
}

// SetReadOnly removes write access at the end of a lease, limited only by ctx. New writes stay queued while it waits
// for running statements. It waits for no other operation and kills no session. A concurrent Promote yields.
//
// After ErrUnknown the statement may still take effect within about a second. After ErrUnsupported nothing was sent.
func (s *Server) SetReadOnly(ctx context.Context) error {
	f, err := s.inner().Greet(ctx, s.shared().Last)
	if err = cmp.Or(err, s.shared().Unclaimed()); err != nil {
		return err
	}
	return f.SetReadOnly(ctx)
}

// Promote makes the server the primary, if may permits (R14). It ends replication, turns the semi-sync source on, sets
// read_only=0 and starts the scheduler. Promote also undoes a Fence.
//
// An unapplied relay log causes a *RelayNotDrainedError and leaves the IO thread stopped. A concurrent SetReadOnly
// causes ErrFencedMeanwhile.
//
// Promote returns once the server is writable. The old source is dropped in the background, before any other change or
// Close.
func (s *Server) Promote(ctx context.Context, may Permit) (Promoted, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Promoted{}, err
	}
	return f.Promote(ctx, may)
}

// Unfence is Promote for a server without a source. It refuses a replica with ErrStillReplica.
//
// Deprecated: Use Promote.
func (s *Server) Unfence(ctx context.Context, may Permit) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.Unfence(ctx, may)
}

// StandBy runs Promote's first step early: it stops the IO thread. Call it for a candidate that has all of a fenced
// primary. An unapplied relay log causes a *RelayNotDrainedError. Resume and Follow undo StandBy.
func (s *Server) StandBy(ctx context.Context) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.StandBy(ctx)
}

// Rotate starts a new binary log file if the current file exceeds limit bytes. The statement is not replicated.
func (s *Server) Rotate(ctx context.Context, limit uint64) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.Rotate(ctx, limit)
}

// Bypass names the accounts that can write on a read-only server, except the agent's account and Config.AdminUsers.
func (s *Server) Bypass(ctx context.Context) ([]string, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.Bypass(ctx)
}

// WakeEvents enables the named events that replication disabled, and keeps their definers. The change replicates and
// disables the events on all replicas, including the old primary. read_only does not stop the agent's account, so
// WakeEvents never runs during a fence. It returns ErrFencedMeanwhile if the server is read-only or may does not hold.
func (s *Server) WakeEvents(ctx context.Context, may Permit, names []string) (woken []string, err error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.WakeEvents(ctx, may, names)
}

// StopReceiving stops the IO thread, and so all acknowledgements, and returns the received position (R19). The SQL
// thread keeps running.
func (s *Server) StopReceiving(ctx context.Context) (Received, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Received{}, err
	}
	return f.StopReceiving(ctx)
}

// Resume starts a replica's stopped threads after a restart or a rolled-back switch, without losing the relay log (see
// Drain). If applying outlasts the statement timeout, Resume returns a *PositionTimeoutError: call it again.
func (s *Server) Resume(ctx context.Context) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.Resume(ctx)
}

// Drain stops receiving and applies the relay log. Call it before promoting a replica whose source is gone: after a
// restart, a plain START SLAVE would delete the relay log. Drain lifts MASTER_DELAY and kills sessions that block the
// applier. After timeout it returns a *PositionTimeoutError, and the server keeps applying.
func (s *Server) Drain(ctx context.Context, timeout time.Duration) (Received, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Received{}, err
	}
	return f.Drain(ctx, timeout)
}

// Follow makes the server read-only, then a replica of src. It waits up to the statement timeout for the connection. A
// *ReplicationError explains a failure: the server retries ErrSourceUnreachable, while ErrErrant and ErrPurged need a
// rebuild.
//
// Follow refuses with ErrWaitingForAck while commits wait, because turning the semi-sync source off would report them
// as safe. Such a server must be killed and restarted as a replica (R22).
func (s *Server) Follow(ctx context.Context, src Source) (Following, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Following{}, err
	}
	return f.Follow(ctx, src)
}

// WaitPosition waits until the server has applied gtid, the source's gtid_binlog_pos. It returns a
// *PositionTimeoutError after timeout, and a *ReplicationError as soon as the SQL thread fails.
func (s *Server) WaitPosition(ctx context.Context, gtid string, timeout time.Duration) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.WaitPosition(ctx, gtid, timeout)
}

// Supply readies a replica as the source of another replica's CatchUp. It applies the relay log as Drain does, because
// a server passes on only what is in its binary log. It refuses a server whose binary log would give another replica
// less than the primary wrote (ErrFiltered, ErrBinlogOff) or more (ErrErrant).
func (s *Server) Supply(ctx context.Context, timeout time.Duration) (Received, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Received{}, err
	}
	return f.Supply(ctx, timeout)
}

// CatchUp fetches from another replica what this replica lacks, applies it, and stops receiving. It acknowledges
// nothing, lifts MASTER_DELAY, and kills sessions that block the applier. The server keeps that source until Follow or
// Promote. It never takes more than req.GTID, even if nobody stops it: a later write on the source could be errant.
//
// After the timeout CatchUp returns a *PositionTimeoutError and the server goes on. Call CatchUp again, or StopReceiving.
func (s *Server) CatchUp(ctx context.Context, req CatchUpRequest) (Received, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Received{}, err
	}
	return f.CatchUp(ctx, req)
}

// SetDelay sets the MASTER_DELAY of a server whose replication is stopped, or not set up yet. Follow keeps the delay.
// The statement deletes the relay log.
func (s *Server) SetDelay(ctx context.Context, seconds int64) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.SetDelay(ctx, seconds)
}

// Unblock kills the sessions whose locks hold up the applier, until stop is called. In a failover or a change of primary
// all writes wait for the replica, so a failed reader is the lesser harm. A prepared XA transaction stays, because its
// client may have been promised the commit.
//
// Unblock has a connection of its own, because STOP SLAVE waits for a blocked applier. It sends nothing during a short
// operation.
func (s *Server) Unblock(ctx context.Context) (stop func()) {
	return s.inner().Greeted().Unblock(ctx)
}

// SemiSyncSource turns the semi-sync source on or off. Off releases waiting commits with OK, so record the group as
// degraded first (R20). Never turn it off on a server that is being demoted.
func (s *Server) SemiSyncSource(ctx context.Context, on bool) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.SemiSyncSource(ctx, on)
}

// SemiSyncReplica turns the replica's acknowledgements on or off and confirms the result. The setting applies on
// connect, so a running IO thread is restarted. The SQL thread is left alone.
func (s *Server) SemiSyncReplica(ctx context.Context, on bool) error {
	f, err := s.flavor(ctx)
	if err = cmp.Or(err, s.shared().Unclaimed()); err != nil {
		return err
	}
	return f.SemiSyncReplica(ctx, on)
}

// ReleaseApplier turns the semi-sync source off on a replica, whose applier would wait for acknowledgements. It refuses
// with ErrWaitingForAck if a client's commit waits too (R22).
func (s *Server) ReleaseApplier(ctx context.Context) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.ReleaseApplier(ctx)
}

// AcknowledgeReceived repeats this replica's acknowledgement if commits wait at the source. An acknowledgement in
// flight is lost with its connection. With GTIDs the source neither resends the transaction nor counts the position of
// a reconnecting replica. A later commit cannot help under load: a second commit group holds the binary log while
// waiting for the first.
//
// A source does count the start of a dump by file and position as acknowledged. AcknowledgeReceived briefly opens such
// a dump at the IO thread's position, if the replica has received all GTIDs before that position. Nothing is written.
//
// The checks are repeated after may grants the role lock (R19, R20). So no acknowledgement follows StopReceiving or
// SemiSyncReplica(false).
func (s *Server) AcknowledgeReceived(ctx context.Context, may Turn) (Acknowledged, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Acknowledged{}, err
	}
	return f.AcknowledgeReceived(ctx, may)
}
