package mysql

import (
	"context"
	"errors"
	"slices"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/feed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Feed holds what the readers of a host group's binary log share. The zero value is ready for use.
type Feed = feed.Group

// serveReader serves the commands of a reader of the binary log. A dump takes over the client's connection, and ends the session.
func (s *session) serveReader(ctx context.Context, cmd *frontend.Command) error {
	srv, user, shared := s.srv, s.user, s.group.Feed
	permitted := func() bool {
		now, _ := srv.entryOf(&user)
		group, _ := srv.cfg.Directory.LookupGroup(now.HostGroup)
		return now.ReadBinlog && shared != nil && group.Feed == shared
	}
	switch {
	case !permitted():
		return s.reject(cmd, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure,
			"Replication does not go through the proxy for user %s: give it read_binlog: true, or connect to the server itself", user.Name))
	case cmd.Code() == packet.ComRegisterSlave: // the agents take a registered server_id for that replica
		return s.sendOK(cmd)
	case !cmd.Complete:
		return s.reject(cmd, packet.Errorf(packet.CodeMalformed, packet.StateGeneral, "The dump command is longer than %d bytes", srv.cfg.MaxBufferedBytes))
	case s.state.Bound():
		return s.reject(cmd, packet.Errorf(packet.CodeUnknownError, packet.StateGeneral,
			"The session has a transaction or a lock, which would hold up every switchover: read the binary log on another connection"))
	}
	s.ctl.dumps.Store(true)
	b, err := s.admit(ctx, newExchange(cmd, sqltext.InfoSession, answerOne))
	if err != nil {
		return err // an error packet would stop the reader for good; its next login or SET gets the reason
	}
	variables, err := feed.ReadVariables(b, srv.cfg.ReadTimeout)
	if err != nil {
		s.loseBackend()
		if e, refused := errors.AsType[*packet.Error](err); refused {
			return s.fatal(cmd, e)
		}
		return err
	}
	s.leaveBackend()
	s.ctl.releaseTicket()
	s.followWriteTimeout()
	command, endsWithOK := slices.Clone(cmd.Data), s.client.Caps&packet.CapDeprecateEOF
	if err := s.client.SkipCommand(cmd); err != nil {
		return err
	}

	ctx, done, err := s.ctl.beginWait(ctx)
	if err != nil {
		return err
	}
	defer done()
	r := feed.Reader{
		Group: shared, Gate: s.group.Gate, Client: &s.client.Link, User: user.Name, ID: s.client.ID, MariaDB: b.MariaDB,
		Permitted: permitted, Warn: srv.warn, Timeout: srv.cfg.ReadTimeout, Patience: s.backendWait(),
		Open: func(ctx context.Context, server gate.Primary) (*backend.Conn, error) {
			return srv.openAs(ctx, server, user, reserve.Move, func(u User) backend.Login {
				p := srv.loginParams(u)
				p.Caps |= endsWithOK
				return p
			})
		},
	}
	if err := r.Serve(ctx, command, variables); err != nil {
		return err
	}
	return errSessionOver
}

// overhearOffsets notes the files and offsets that a statement tells a user with ReadBinlog, whose dump may then start there.
func (s *session) overhearOffsets(x *exchange, text []byte) {
	if sink := s.group.Feed.Overhear(text, s.user.Name, &s.client.Link, func() gate.Primary { return s.ctl.backend.Primary }); sink != nil {
		x.divert(sink)
	}
}
