package mysql

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/fresh"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// refuse answers a command that was not sent.
func (s *session) refuse(x *exchange, err error) error {
	var e *packet.Error
	var over bool
	switch {
	case errors.As(err, &e):
		over = true // the server refuses the session, or the session cannot move
	case errors.Is(err, errStopped) && s.ctl.stopped() == stopKilled:
		e, over = packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure, "Connection was killed"), true
	case errors.Is(err, errStopped) && s.ctl.stopped() == stopRemoved:
		e, over = errUserRemoved(), true
	case errors.Is(err, errStopped) && s.ctl.stopped() == stopRewound:
		e, over = errRewound(s.user.HostGroup), true
	case errors.Is(err, errStopped) && s.ctl.stopped() == stopDemoted:
		e, over = errStandby(), true
	case errors.Is(err, errStopped) && s.ctl.stopped() == stopFrozen:
		e, over = errFrozen(s.user.HostGroup), true
	case errors.Is(err, errStopped):
		e, over = packet.Errorf(packet.CodeServerShutdown, packet.StateConnectionFailure, "Server shutdown in progress"), true
	case errors.Is(err, errQueryKilled):
		e = packet.Errorf(packet.CodeQueryInterrupted, "70100", "Query execution was interrupted")
	case errors.Is(err, gate.ErrHoldTimeout), errors.Is(err, gate.ErrHoldFull), errors.Is(err, errNoPrimary), errors.Is(err, errRewinding):
		e = errNotWritable(s.group.Name, err)
		s.srv.stats.heldOut.Add(1)
	case errors.Is(err, fresh.ErrCutOff):
		e = packet.Errorf(packet.CodeReadOnly, packet.StateGeneral, "host group [%s] is not readable: %v; use another proxy, or try again", s.group.Name, err)
		s.srv.stats.heldOut.Add(1)
	case poolFull(err):
		// A connector's opening SET is a part of its login, and fails like one.
		e, over = errPoolFull(s.group, err), !s.state.Connected() && s.state.CountedOn(&x.Statement)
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
	if !over && s.state.CountedOn(&x.Statement) {
		e, over = errCountedOn(e), true
	}
	if over {
		return s.fatal(x.Cmd, e)
	}
	return s.reject(x.Cmd, e)
}

// reject answers a command with an error, and the session continues. Every refusal of a command ends here. It first consumes the
// whole command, because a client reads only after it has written, and expects the sequence id that follows its last packet.
func (s *session) reject(cmd *frontend.Command, e *packet.Error) error {
	if err := s.client.SkipCommand(cmd); err != nil {
		return err
	}
	if err := s.sendError(cmd.Seq, e); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	return nil
}

// fatal answers a command with an error and ends the session.
func (s *session) fatal(cmd *frontend.Command, e *packet.Error) error {
	if err := s.reject(cmd, e); err != nil {
		return err
	}
	return fmt.Errorf("%w: %w", errSessionOver, e)
}

// sendError ends a login, or an answer that is under way, with an error. seq is that of the packet before.
func (s *session) sendError(seq byte, e *packet.Error) error {
	seq, e = s.recovery.Explain(&s.cmd, seq, e)
	s.activity.refusal = e.Code
	s.srv.stats.errors.Add(1)
	return s.client.Write(packet.AppendPacket(nil, seq+1, packet.AppendERR(nil, e)))
}

// sendOK consumes a command, and answers it with a plain OK.
func (s *session) sendOK(cmd *frontend.Command) error {
	if err := s.client.SkipCommand(cmd); err != nil {
		return err
	}
	s.login.ForgetGreeting()
	return s.client.Write(packet.AppendPacket(nil, cmd.Seq+1, packet.AppendOK(nil, s.statusForClient())))
}
