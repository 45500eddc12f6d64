package core

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/zerokeeper/zero/transport/gtid"
)

// SemiSyncSource turns the semi-sync source on or off. Off releases waiting commits with OK, so record the group as
// degraded first (R20). Never turn it off on a server that is being demoted.
func (o *Roles) SemiSyncSource(ctx context.Context, on bool) error {
	return o.s.Change(ctx, "semi-sync source", func(c *Session) error {
		return o.steps.SetSource(ctx, c, "set semi-sync source", on)
	})
}

// ReleaseApplier turns the semi-sync source off on a replica, whose applier would wait for acknowledgements. It refuses
// with ErrWaitingForAck if a client's commit waits too (R22).
func (o *Roles) ReleaseApplier(ctx context.Context) error {
	return o.s.Change(ctx, "release the applier", func(c *Session) error {
		if _, err := c.Replica(ctx); err != nil {
			return err
		}
		return o.steps.StopSource(ctx, c)
	})
}

// SemiSyncReplica turns the replica's acknowledgements on or off and confirms the result. The setting applies on
// connect, so a running IO thread is restarted. The SQL thread is left alone.
func (o *Roles) SemiSyncReplica(ctx context.Context, on bool) error {
	return o.s.Change(ctx, "semi-sync replica", func(c *Session) error {
		r, err := c.Replica(ctx)
		if errors.Is(err, ErrNotReplica) && !on { // nothing acknowledges, and nothing will
			return o.steps.SetReplica(ctx, c, false)
		}
		if err != nil {
			return err
		}
		if err := o.steps.SetReplica(ctx, c, on); err != nil {
			return err
		}
		active, err := o.Acknowledges(ctx, c)
		if err != nil || active == on || !r.ReceiverRuns() {
			return err
		}
		if !on || r.Connecting() {
			if r, err = c.Replica(ctx); err != nil || !r.Receiving() {
				return err // disconnected: the change applies on reconnect
			}
		}
		if !r.Applying() { // stopping the IO thread too would put the relay log at risk
			return fmt.Errorf("%w: the sql thread does not run: resume it first", ErrReplication)
		}
		if err := o.steps.StopReceiver(ctx, c); err != nil {
			return err
		}
		if err := c.Exec(ctx, "start io thread", o.sql.StartReceiver); err != nil {
			return err
		}
		if r, err = c.AwaitConnected(ctx, o.s.ConnectTimeout(r.Source())); err != nil {
			return err
		}
		if active, err = o.Acknowledges(ctx, c); err == nil && active != on {
			err = fmt.Errorf("the replica of %s is connected and its semi-sync is still %t", r.Source(), active)
		}
		return err
	})
}

// Acknowledges reports whether the IO thread acknowledges what it receives.
func (o *Roles) Acknowledges(ctx context.Context, c *Session) (bool, error) {
	st, err := o.steps.Status(ctx, c, "read semi-sync status", StatusReplicaActive)
	return st.On(StatusReplicaActive), err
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
func (o *Roles) AcknowledgeReceived(ctx context.Context, may Turn) (Acknowledged, error) {
	a, err := o.acknowledgeReceived(ctx, may)
	if err != nil {
		return a, fmt.Errorf("acknowledge what %s received: %w", o.s.Cfg.Address, err)
	}
	return a, nil
}

func (o *Roles) acknowledgeReceived(ctx context.Context, may Turn) (a Acknowledged, err error) {
	r, id, err := o.receiving(ctx)
	if err != nil {
		return a, err
	}
	source, err := o.s.DialSource(ctx, r.SourceHost, r.SourcePort)
	if err != nil {
		return a, err
	}
	defer source.End()
	st, err := o.steps.Status(ctx, source.Session, "read semi-sync status", StatusWaitSessions)
	if err != nil {
		return a, err
	}
	if a.Waiting = st.Uint(StatusWaitSessions); a.Waiting == 0 {
		return a, nil
	}
	if soon, err := o.aboutToReceive(ctx, source.Session, r); soon || err != nil {
		return a, err
	}
	if r.ReadSourcePos > math.MaxUint32 {
		return a, fmt.Errorf("%w: position %d of %s is too large to be named", ErrNotReceived, r.ReadSourcePos, r.SourceFile)
	}
	want, err := o.steps.LoggedBefore(ctx, source.Session, r)
	if err != nil {
		return a, err
	}
	if err := RequireReceived(r, want); err != nil {
		return a, err
	}
	if err := source.Exec(ctx, "prepare the dump", o.sql.PrepareDump); err != nil {
		return a, err
	}
	taken, release, err := may(ctx)
	if err != nil {
		return a, err
	}
	defer release()
	taken, cancel := context.WithTimeout(taken, o.s.Cfg.StatementTimeout) // the role lock blocks other changes
	defer cancel()
	now, _, err := o.receiving(taken)
	if err != nil {
		return a, err
	}
	if now.Source() != r.Source() || now.SourceServerID != r.SourceServerID {
		return a, fmt.Errorf("%w: the source is %s by now", ErrNotReceived, now.Source())
	}
	if err := RequireReceived(now, want); err != nil {
		return a, err
	}
	if err := source.Wire.Dump(taken, r.SourceFile, uint32(r.ReadSourcePos), id); err != nil {
		return a, err
	}
	a.File, a.Position, a.GTID = r.SourceFile, r.ReadSourcePos, want.String()
	return a, nil
}

// receiving returns the replication of a replica that receives and acknowledges. id is the server_id for the extra
// dump.
func (o *Roles) receiving(ctx context.Context) (r *Replication, id uint32, err error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return nil, 0, err
	}
	defer c.Close()
	// R20: read the semi-sync status first, so that the position belongs to a connection that may acknowledge.
	active, err := o.Acknowledges(ctx, c)
	if err != nil {
		return nil, 0, err
	}
	if r, err = c.Replica(ctx); err != nil {
		return nil, 0, err
	}
	if !active || !r.Receiving() || r.UsingGTID != UsingSlavePos || r.SourceFile == "" {
		return nil, 0, fmt.Errorf("%w: io thread %q, acknowledging %s, gtid %s", ErrNotReceived, r.IORunning, OnOff(active), r.UsingGTID)
	}
	own, err := c.Value(ctx, "read server_id", "SELECT @@global.server_id")
	if err != nil {
		return nil, 0, err
	}
	n, err := strconv.ParseUint(own, 10, 32)
	return r, uint32(n) ^ OwnDumpID, err
}

// RequireReceived returns ErrNotReceived unless everything before a position was received.
func RequireReceived(r *Replication, want gtid.Set) error {
	have, err := gtid.Parse(r.GtidIOPos)
	if err != nil {
		return fmt.Errorf("gtid_io_pos: %w", err)
	}
	if !have.Covers(want) {
		return fmt.Errorf("%w: %s of %s is %s, received is %s", ErrNotReceived, strconv.FormatUint(r.ReadSourcePos, 10), r.SourceFile, want, OrNone(r.GtidIOPos))
	}
	return nil
}
