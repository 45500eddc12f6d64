package core

import (
	"context"
	"fmt"
)

// OnlyStopped reports whether a start of its threads is all that a replica needs to receive from src. Options that merely
// differ from zero's can wait until it has caught up.
func (s *Server) OnlyStopped(r *Replication, src Source) bool {
	if r == nil || r.Source() != src.Address() || r.ReceiverRuns() || r.UsingGTID != UsingSlavePos {
		return false
	}
	failed := r.SQLErrno != 0 || r.IOErrno != 0 && !Retried(r.IOErrno)
	outdated := s.LacksTLS(r) || r.StaleLogin || s.Lifts.Lifted().DelayS != 0
	return !failed && !outdated
}

// ReceiveBesideBacklog starts the receiver of a replica that is OnlyStopped, and whose applier runs. It neither stops nor
// awaits that applier (R53).
//
// Without a backlog it does nothing. A change of the source is cheap then, and only that proves the connection, because it
// clears the name of the source's file.
func (o *Roles) ReceiveBesideBacklog(ctx context.Context, c *Session, src Source, f *Following) (started bool, err error) {
	rec, err := o.steps.Received(ctx, c)
	if err != nil {
		return false, err
	}
	if drained, err := rec.Drained(); drained || err != nil {
		return false, err
	}
	if err := o.steps.StopSource(ctx, c); err != nil {
		return false, err
	}
	if o.s.Cfg.SemiSync {
		if err := o.steps.SetReplica(ctx, c, !src.Async); err != nil {
			return false, err
		}
	}
	if err := o.receiveAgain(ctx, c); err != nil {
		return false, err
	}
	if f.Replication, err = c.AwaitConnected(ctx, o.s.ConnectTimeout(src.Address())); err == nil {
		err = f.Replication.Err()
	}
	return true, o.s.Explained(ctx, src, err)
}

// ReceivesAlone reports whether Follow must leave the applier of r stopped. A change of the source needs the applier, and so ends
// a person's stop. r may be nil.
func (s *Server) ReceivesAlone(r *Replication, src Source) bool {
	if r == nil || !r.StoppedByHand {
		return false
	}
	if r.Source() == src.Address() {
		return true
	}
	s.Log.Warn("a person has stopped the applier, and the change of the source needs it", "source", src.Address())
	s.Stops.ReleaseApplier()
	return false
}

// NeedsApplier is the refusal to receive beside an applier that a person has stopped. It does not wrap why, because a start of the
// applier mends what would otherwise call for a rebuild.
func NeedsApplier(why error) error {
	return fmt.Errorf("%w, and the receiver cannot connect before the relay log is applied (%v): run START REPLICA SQL_THREAD there",
		ErrStoppedByHand, why)
}
