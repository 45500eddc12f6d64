package core

import (
	"context"
	"errors"
	"strconv"
	"strings"
)

// ApplyWhileReceiving waits until a replica of src, whose applier was started, has applied what it has received. It runs
// before a repair stops the receiver, because the primary's commits may depend on this replica's acknowledgements.
// If the applier fails or is slow, the receiver still runs and the relay log is whole.
//
// It does nothing where the receiver must stop anyway: to lift a delay, to turn GTIDs on, or to end the acknowledgements.
// For an errant server it stops the receiver, so that the server can leave the record.
func (o *Roles) ApplyWhileReceiving(ctx context.Context, c *Session, r *Replication, src Source) error {
	if !r.ReceiverRuns() || r.UsingGTID == "No" || r.SQLDelay > 0 && r.SQLErrno == 0 {
		return nil
	}
	if src.Async && o.s.Cfg.SemiSync { // R20
		if active, err := o.Acknowledges(ctx, c); active || err != nil {
			return err
		}
	}
	rec, err := o.steps.Received(ctx, c)
	if err != nil {
		return err
	}
	if done, err := rec.Drained(); done || err != nil {
		return err
	}
	want, err := o.steps.ParsePosition(rec.GTID)
	if err != nil {
		return err
	}
	if err := o.steps.StopSource(ctx, c); err != nil {
		return err
	}
	if err = o.AwaitPosition(ctx, c, want, o.s.Cfg.StatementTimeout); errors.Is(err, ErrErrant) {
		err = errors.Join(err, o.steps.StopReceiver(ctx, c))
	}
	return err
}

// ReceiveAgain starts the receiver that a repair has stopped, if failure says that the applier is broken or slow.
// The result includes failure. The caller knows that the start keeps the relay log.
func (o *Roles) ReceiveAgain(ctx context.Context, c *Session, src Source, failure error) error {
	_, slow := errors.AsType[*PositionTimeoutError](failure)
	_, broken := errors.AsType[*ReplicationError](failure)
	if !slow && !broken || errors.Is(failure, ErrErrant) {
		return failure
	}
	if o.s.Cfg.SemiSync {
		if err := o.steps.SetReplica(ctx, c, !src.Async); err != nil {
			return errors.Join(failure, err)
		}
	}
	return errors.Join(failure, c.Exec(ctx, "start the receiver", o.sql.StartReceiver))
}

// NoteOption adds an option to r.OtherOptions unless it has the value that Follow sets.
func NoteOption(r *Replication, name string, asFollowSets bool) {
	if !asFollowSets {
		r.OtherOptions = strings.TrimPrefix(r.OtherOptions+", "+name, ", ")
	}
}

// NoteHeartbeat is NoteOption for the heartbeat period, which servers show with trailing zeros.
func NoteHeartbeat(r *Replication, seconds string) {
	period, err := strconv.ParseFloat(seconds, 64)
	NoteOption(r, "HEARTBEAT_PERIOD", err != nil || strconv.FormatFloat(period, 'f', -1, 64) == HeartbeatSeconds)
}
