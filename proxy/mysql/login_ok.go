package mysql

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// finishLogin answers an authenticated login or COM_CHANGE_USER as the session's server does.
func (s *session) finishLogin(ctx context.Context, seq byte) error {
	if err := s.connectEarly(ctx); err != nil {
		return errors.Join(err, s.sendError(seq, err))
	}
	var w backend.Welcome
	if b := s.backend; b != nil {
		w, b.Welcome = b.Welcome, backend.Welcome{}
	}
	if s.caps&packet.CapSessionTrack == 0 {
		w.Changes = nil
	}
	status := s.status
	if s.belief.quoting { // keepQuoting counts on this rule, also if a later version of the connector reads the OK
		status = status&^packet.StatusNoBackslashEscapes | s.greeted&packet.StatusNoBackslashEscapes
	}
	if err := s.client.Write(packet.AppendPacket(nil, seq+1, w.Payload(status, s.certificateProof))); err != nil {
		return fmt.Errorf("send OK: %w", err)
	}
	return nil
}

// connectEarly connects a session that begins, so that the server decides its flags, and whether its
// database may be used. It returns a server's refusal, or a lasting outage. If no server is available
// otherwise, the session keeps the presumed flags.
func (s *session) connectEarly(ctx context.Context) *packet.Error {
	s.start.told = false
	defer func() { s.start.told = true }()
	group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
	if !ok {
		return nil
	}
	s.group = group
	primary, open, known := group.Gate.Current()
	if !open || !known {
		return group.outage()
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Handshake/2) // a queue for a dead server must not outlast the login
	defer cancel()
	ctx, stop := s.whileNamed(ctx, primary, true)
	defer stop()
	_, err := s.connection(ctx, primary)
	var e *packet.Error
	if errors.As(err, &e) && (!worthWaiting(e) || (group.Pool.Max > 0 || group.Outage != nil) && e.Code == packet.CodeConCount) {
		return e
	}
	if err != nil {
		s.log.Debug("cannot connect at login", "host_group", group.Name, "error", err)
		return group.outage()
	}
	return nil
}
