package mariadb

import (
	"context"
	"database/sql"
	"sync/atomic"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Server runs the operations on MariaDB.
type Server struct {
	*core.Server
	*core.Roles

	filters     atomic.Pointer[map[string]string] // of the binary log, as last seen
	beforeReset atomic.Pointer[func(context.Context, []string, core.GTIDState) error]

	dropDue      atomic.Bool // State has seen that the kept relay log is no longer needed
	refetchFails atomic.Bool // a new connection would fail again, and only restart the applier
}

// New does no I/O.
func New(shared *core.Server) *Server {
	s := &Server{Server: shared}
	s.Roles = core.NewRoles(shared, steps{s}, statements)
	return s
}

// session is a core.Session with MariaDB's statements.
type session struct {
	*core.Session
	local   *Server // nil on another server
	relayOf string  // the quoted name of the connection whose relay log is read, and a space; empty: the default one
}

func (s *Server) wrap(c *core.Session) *session { return &session{Session: c, local: s} }

func (s *Server) session(ctx context.Context, lane *sql.DB) (*session, error) {
	c, err := s.Session(ctx, lane)
	return s.wrap(c), err
}

func (s *Server) workSession(ctx context.Context) (*session, error) {
	c, err := s.WorkSession(ctx)
	return s.wrap(c), err
}

func (s *Server) change(ctx context.Context, what string, f func(*session) error) error {
	return s.Change(ctx, what, func(c *core.Session) error { return f(s.wrap(c)) })
}

func ask[A any](ctx context.Context, s *Server, q core.Question, f func(context.Context, *session) (A, error)) (A, error) {
	return core.Ask(ctx, s.Server, q, func(ctx context.Context, c *core.Session) (A, error) { return f(ctx, s.wrap(c)) })
}

// remote is a core.Remote with MariaDB's statements.
type remote struct {
	*session
	Wire *core.DumpConn
	End  func()
}

func (s *Server) dialSource(ctx context.Context, host string, port uint16) (*remote, error) {
	r, err := s.DialSource(ctx, host, port)
	if err != nil {
		return nil, err
	}
	return &remote{session: &session{Session: r.Session}, Wire: r.Wire, End: r.End}, nil
}
