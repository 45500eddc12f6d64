package mysql

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// changeUser serves COM_CHANGE_USER, which starts a new session on the same connection. After a
// refusal the client keeps its former user, but loses its session state.
func (s *session) changeUser(ctx context.Context, cmd *frontend.Command) error {
	if !cmd.Complete || cmd.Size > packet.MaxLoginPacket {
		return s.fatal(cmd, login.ErrBadHandshake)
	}
	r, err := packet.ParseChangeUser(cmd.Data, s.client.Caps)
	seq := cmd.Seq
	if err != nil {
		return errors.Join(s.fatal(cmd, login.ErrBadHandshake), err)
	}
	if err := s.client.SkipCommand(cmd); err != nil {
		return err
	}
	s.startOver()
	s.state.Reset()
	s.srv.uncountUser(s)
	if err := s.client.ReadWithin(s.srv.cfg.Handshake); err != nil {
		return err
	}
	if seq, err = s.authenticate(ctx, r, seq); err != nil {
		var refused *packet.Error
		if stays := s.login.RefuseChange(); errors.As(err, &refused) && stays && s.srv.countUser(s, s.user) {
			return nil
		}
		return fmt.Errorf("%w: %w", errSessionOver, err)
	}
	s.client.ChangedTo = new(r.Collation)
	s.splitting.gate = nil // the same user too gets new connections to replicas, with the current privileges
	s.state.RecordLogin(r.Database, r.Collation)
	s.presumeFlags() // the new user may have another host group
	return s.finishLogin(ctx, seq)
}

// resetConnection serves COM_RESET_CONNECTION, which clears all session state except the current
// database.
func (s *session) resetConnection(ctx context.Context, cmd *frontend.Command) error {
	usable := s.ctl.backend != nil && link.Quiet(s.ctl.backend.Net)
	if usable && !s.state.InTransaction() {
		if primary, _, known := s.group.Gate.Current(); !known || !s.ctl.backend.Primary.Same(primary) {
			usable = false
		}
	}
	if usable {
		x := newExchange(cmd, sqltext.InfoSession, answerOne)
		err := s.perform(s.ctl.backend, x)
		if err == nil && x.Err == nil {
			s.forgetStatements()
			if err := s.state.RecordReset(s.ctl.backend); err != nil {
				return err
			}
			return s.afterAnswer(s.ctl.backend, x)
		}
		if err == nil || x.began {
			s.loseBackend()
			return fmt.Errorf("%w: reset of the connection failed: %v %v", errSessionOver, err, x.Err)
		}
	}
	// No server connection is worth keeping. A new connection is equivalent to a reset.
	s.startOver()
	if err := s.state.RecordReset(nil); err != nil {
		return err
	}
	if err := s.client.SkipCommand(cmd); err != nil {
		return err
	}
	if err := s.connectEarly(ctx); err != nil {
		s.log.Debug("the server refuses a session after its reset; its next statement tries again", "user", s.user.Name, "error", err)
	}
	return s.sendOK(cmd)
}

// startOver leaves the server, for a session whose state the caller resets next.
func (s *session) startOver() {
	s.recovery.ForgetDeadlock()
	s.leaveBackend()
	s.ctl.releaseTicket()
	s.dropNext()
	s.forgetStatements()
	s.login.ForgetGreeting()
	s.presumeFlags()
}

// forgetStatements drops what the session remembers of earlier statements outside its state.State.
func (s *session) forgetStatements() {
	if s.reader != nil {
		s.reader.guard = readerGuard{}
	}
	s.splitting.losePrimary()
	s.lastTicket, s.splitting.lastRead, s.splitting.settings = nil, lastRead{}, nil
}
