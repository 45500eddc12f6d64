package mariadb

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// receiveAlone is Follow for a replica of src whose applier a person has stopped. Commits may wait for the receiver (R53). Its
// start deletes the relay log, so the replica keeps that log and fetches its backlog again.
func (s *Server) receiveAlone(ctx context.Context, c *session, r *core.Replication, src core.Source, change string, f *core.Following) (err error) {
	if r.ReceiverRuns() { // it is stopped only if it can start again
		if _, _, err := s.refetchable(ctx, c, src); err != nil {
			return err
		}
		if err := s.EndReceiving(ctx, c.Session); err != nil {
			return err
		}
	}
	scan, backlog, err := s.refetchable(ctx, c, src)
	if err != nil {
		return err
	}
	if backlog && !src.Unrecorded {
		if err := c.keep(ctx, scan, r, src); err != nil {
			return core.NeedsApplier(err)
		}
	}
	delay, err := c.delayOption(ctx)
	if err != nil {
		return err
	}
	if err := s.repoint(ctx, c, src, change+delay, statements.StartReceiver, f); err != nil {
		return err
	}
	s.Lifts.ForgetDelay()
	f.Replication, err = c.AwaitConnected(ctx, s.ConnectTimeout(src.Address()))
	return s.Explained(ctx, src, err)
}

// refetchable reads the relay log, and refuses a backlog that src would not send again.
func (s *Server) refetchable(ctx context.Context, c *session, src core.Source) (scan relayScan, backlog bool, _ error) {
	r, err := c.Replica(ctx)
	if err != nil {
		return scan, false, err
	}
	if r.UsingGTID == "No" && r.SourceFile != noSourceFile { // gtid_slave_pos may be wrong
		return scan, false, core.NeedsApplier(core.ErrNotGTID)
	}
	scan, last, err := c.backlog(ctx, r)
	switch {
	case err != nil || len(last) == 0:
		return scan, false, err
	case src.Unrecorded: // no failover needs its relay log
		err = s.serves(ctx, c, src)
	case s.Cfg.KeptRelayLog == "":
		return scan, true, core.NeedsApplier(errors.New("the agent has no place to keep the relay log"))
	default:
		err = s.sendsAgain(ctx, c, src, scan, last)
	}
	if errors.Is(err, errSourceLacks) || core.ErrNumber(err) == core.NumFatalRead {
		return scan, true, core.NeedsApplier(err)
	}
	if err != nil {
		err = fmt.Errorf("the relay log stays until %s can send it again: %w", src.Address(), err)
	}
	return scan, true, err
}
