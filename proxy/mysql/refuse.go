package mysql

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// refuse answers a command that was not sent.
func (s *session) refuse(x *exchange, err error) error {
	if serr := s.skipCommand(x.cmd); serr != nil {
		return serr
	}
	x.seq = x.cmd.seq
	var e *packet.Error
	var over bool
	switch {
	case errors.As(err, &e):
		over = true // the server refuses the session, or the session cannot move
	case errors.Is(err, errStopped) && s.stopped() == stopKilled:
		e, over = packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure, "Connection was killed"), true
	case errors.Is(err, errStopped) && s.stopped() == stopRemoved:
		e, over = errUserRemoved(), true
	case errors.Is(err, errStopped) && s.stopped() == stopRewound:
		e, over = errRewound(s.user.HostGroup), true
	case errors.Is(err, errStopped):
		e, over = packet.Errorf(packet.CodeServerShutdown, packet.StateConnectionFailure, "Server shutdown in progress"), true
	case errors.Is(err, errQueryKilled):
		e = packet.Errorf(packet.CodeQueryInterrupted, "70100", "Query execution was interrupted")
	case errors.Is(err, gate.ErrHoldTimeout), errors.Is(err, gate.ErrHoldFull), errors.Is(err, errNoPrimary), errors.Is(err, errRewinding):
		e = errNotWritable(s.group.Name, err)
		s.srv.stats.heldOut.Add(1)
	case poolFull(err):
		// A connector's opening SET is a part of its login, and fails like one.
		e, over = errPoolFull(s.group, err), !s.connected && s.countedOn(x)
	case errors.Is(err, errGroupUnknown):
		e = errNoGroup(s.user.HostGroup)
	case errors.Is(err, errClientGone):
		return err
	default:
		e = errUnreachable(s.group.Name, err)
	}
	return s.deny(x, e, over)
}

// deny answers a command that was not executed. The session ends if over is set, or if pipelined
// statements may depend on the command. Writes after a refused BEGIN would commit one by one, and
// writes after a refused USE would reach the wrong database.
func (s *session) deny(x *exchange, e *packet.Error, over bool) error {
	if !over && s.countedOn(x) {
		e, over = errCountedOn(e), true
	}
	if err := s.sendError(x.seq, e); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	if over {
		return fmt.Errorf("%w: %w", errSessionOver, e)
	}
	return nil
}

// countedOn reports whether later statements may depend on the command's effect on the session,
// such as an open transaction.
func (s *session) countedOn(x *exchange) bool {
	info := x.info
	if x.prepares != nil {
		info = x.prepares
	}
	return !s.inTransaction() && (info.CountedOn || info.Class > sqltext.ClassRead && !s.autocommit())
}

// reject answers a command with the proxy's own error. The session continues.
func (s *session) reject(cmd *command, e *packet.Error) error {
	if err := s.skipCommand(cmd); err != nil {
		return err
	}
	if err := s.sendError(cmd.seq, e); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	return nil
}

// skipCommand consumes a command, including the part beyond the buffer.
func (s *session) skipCommand(cmd *command) error {
	if cmd.raw == nil {
		return nil
	}
	if !cmd.complete {
		if err := s.client.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
			return err
		}
	}
	cmd.raw = nil
	seq, err := s.client.SkipPacket(cmd.head())
	cmd.seq = seq
	if err != nil {
		return fmt.Errorf("read command: %w", err)
	}
	return nil
}
