package mysql

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime/debug"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// session serves one client in one goroutine. It takes each command along the path that doc.go describes. What it knows is
// kept in parts, and no part refers back to the session. A package that acts through the session gets an adapter (adapters.go).
type session struct {
	srv *Server
	log hclog.Logger

	client    frontend.Conn   // the client's connection, and the options of its login
	login     login.Handshake // the exchange of passwords
	state     state.State     // what the client has set, locked and prepared
	ctl       control         // the server connection and the ticket, which other goroutines can abort
	borrower  borrower        // the use of a pool
	splitting splitting       // the use of replicas
	reader    *reader         // nil unless the client has come to the reader port
	activity  activity        // the figures of the running statement
	recovery  replay.Recovery // the journal of the open transaction, and what follows its loss
	commits   outcome.Session // what the markers of commits need between two commands

	user     User   // written under ctl.mu, because other goroutines read it
	counted  string // the user name whose max_connections this session counts against
	accepted bool   // a server has accepted the user's account
	group    Group  // as last looked up

	next       *backend.Conn // opened to the next primary while a switch holds the session
	lastTicket *gate.Ticket  // of the latest transaction; see gate.Need
	wrote      bool          // the current transaction or command may have written
	storedKill bool          // a variable or a PREPAREd statement may hold a KILL

	// These hold the command in progress and its statement, so that a query allocates neither.
	cmd       frontend.Command
	statement exchange
}

// newSession connects the parts of a session.
func newSession(srv *Server, nc net.Conn) *session {
	cfg := &srv.cfg
	s := &session{srv: srv, log: cfg.Logger}
	s.client = frontend.New(nc, frontend.Limits{ReadTimeout: cfg.ReadTimeout, MaxBuffered: cfg.MaxBufferedBytes, MaxPacket: cfg.MaxPacketBytes})
	s.client.ReadAfterPass = cfg.ReadTimeout
	s.login = login.New(&s.client, &s.ctl.mu)
	s.state = state.New(state.Config{
		MaxBytes: cfg.MaxStateBytes, SetupTimeout: cfg.Dialer.Timeout, ReadTimeout: cfg.ReadTimeout, AnswerTimeout: cfg.AnswerTimeout, Log: cfg.Logger,
	})
	s.ctl = control{client: &s.client, stats: &srv.stats}
	s.borrower = borrower{srv: srv, ctl: &s.ctl, state: &s.state}
	s.recovery = srv.replays.NewRecovery(&s.state)
	return s
}

var (
	errSessionOver = errors.New("session is over") // the client needs no further message
	errStopped     = errors.New("session was stopped")
	errQueryKilled = errors.New("query was killed")
)

// run serves the client until it leaves.
func (s *session) run(ctx context.Context) {
	defer s.close()
	defer func() {
		// A panic must end only this session. The metric zero_proxy_session_panics_total counts it.
		if r := recover(); r != nil {
			s.srv.stats.panics.Add(1)
			s.log.Error("session ended by a fault of the proxy: please report it", "client", s.client.Remote,
				"fault", r, "stack", string(debug.Stack()))
		}
	}()
	if err := s.handshake(ctx); err != nil {
		s.log.Debug("login failed", "client", s.client.Remote, "error", err)
		return
	}
	for {
		var err error
		s.cmd, s.statement = frontend.Command{}, exchange{} // they would keep a large buffer alive
		s.cmd, err = s.nextCommand()
		answered := false
		if err == nil {
			answered, err = s.holdPaused(ctx, &s.cmd)
		}
		switch {
		case err != nil, answered:
		case s.recovery.Aborted() != nil && !s.recovery.Pardon(&s.cmd, s.classify):
			err = s.tellAborted(&s.cmd)
		default:
			err = s.dispatch(ctx, &s.cmd)
		}
		if err == nil {
			err = s.client.SkipCommand(&s.cmd) // so that no command is served twice, whatever has answered it
		}
		if err == nil {
			s.recovery.EndCommand()
			continue
		}
		switch {
		case errors.Is(err, errSessionOver), errors.Is(err, errStopped), errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed):
		default:
			s.log.Debug("session ended", "client", s.client.Remote, "user", s.user.Name, "error", err)
		}
		return
	}
}

// nextCommand waits for a command, which stays in the buffer until it is consumed.
func (s *session) nextCommand() (frontend.Command, error) {
	s.client.Settle()
	if len(s.client.Unread()) < packet.HeaderSize {
		if err := s.awaitClient(); err != nil {
			return frontend.Command{}, err
		}
	} else if s.ctl.stopped().endsBetweenCommands(s.state.InTransaction()) {
		return frontend.Command{}, errStopped
	} else {
		s.cleanUpAbort()
	}
	return s.client.ReadCommand()
}

// close releases the session's resources.
func (s *session) close() {
	s.recovery.Close()
	s.leaveBackend()
	s.splitting.close()
	s.dropNext()
	s.ctl.releaseTicket()
	s.ctl.mu.Lock()
	s.client.Close()
	s.ctl.mu.Unlock()
	s.srv.remove(s)
}
