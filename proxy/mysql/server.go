package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/internal/serveraccounts"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrServerClosed is returned by Serve after a shutdown has begun.
var ErrServerClosed = errors.New("mysql: server is closed")

// Server accepts MySQL clients and serves each in a session.
type Server struct {
	cfg Config

	functions    sync.Map // the results of functionsOf, by a server's version
	replicaGates sync.Map // the results of gateOf, by poolName

	tls    *tls.Config // nil: clients are not offered TLS
	pinned atomic.Pointer[pinned]
	stats  counters

	failed  login.Throttle
	visits  visits
	book    *serveraccounts.Book
	clear   clearAccounts
	queries queryWatch
	pools   pools
	routers routers
	replays *replay.Shared
	markers outcome.Stocks

	ctx    context.Context // cancelled to abort all sessions
	cancel context.CancelFunc
	wg     sync.WaitGroup // sessions, commitCheckers and the sweeper

	examining chan struct{} // a slot for each idle session that is being examined

	mu             sync.Mutex
	draining       bool
	sweeping       bool
	listeners      map[net.Listener]bool
	sessions       map[uint32]*session
	logins         newcomers.List[*session] // sessions that have not logged in
	warned         time.Time
	perUser        map[string]int
	refusals       map[string]time.Time // the last one at each user's limit
	overflow       time.Time            // the last refusal at the server's limit
	nextID         uint32
	commitCheckers map[string]*commitChecker // by address
	reserves       map[poolName]*reserve.Server

	places reserve.Places

	dialMu sync.Mutex
	dials  map[string]*dialQueue
}

// New returns a server. Serve starts it, and Shutdown must end it.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	srv := &Server{
		cfg:            cfg.withDefaults(),
		tls:            login.TLSConfig(cfg.TLS),
		replays:        replay.NewShared(),
		examining:      make(chan struct{}, maxExamining),
		listeners:      make(map[net.Listener]bool),
		sessions:       make(map[uint32]*session),
		perUser:        make(map[string]int),
		refusals:       make(map[string]time.Time),
		commitCheckers: make(map[string]*commitChecker),
		dials:          make(map[string]*dialQueue),
		nextID:         rand.Uint32(), // makes equal ids on two proxies unlikely
	}
	if err := srv.queries.open(srv.cfg); err != nil {
		return nil, err
	}
	srv.ctx, srv.cancel = context.WithCancel(context.Background())
	srv.book = srv.newBook()
	return srv, nil
}

// warnEvery limits how often refused clients are logged.
const warnEvery = 10 * time.Second

func (srv *Server) warn(msg string, args ...any) {
	srv.mu.Lock()
	due := time.Since(srv.warned) >= warnEvery
	if due {
		srv.warned = time.Now()
	}
	srv.mu.Unlock()
	if due {
		srv.cfg.Logger.Warn(msg, args...)
	}
}

// Serve accepts clients until ctx ends or Shutdown is called. It then closes ln and returns
// ErrServerClosed. Sessions continue until Shutdown. Serve may be called for several listeners.
func (srv *Server) Serve(ctx context.Context, ln net.Listener) error {
	return srv.serve(ctx, ln, func(nc net.Conn) { srv.welcome(nc, nil) })
}

func (srv *Server) serve(ctx context.Context, ln net.Listener, welcome func(net.Conn)) error {
	if !srv.listen(ln) {
		_ = ln.Close()
		return ErrServerClosed
	}
	defer srv.unlisten(ln)
	stop := context.AfterFunc(ctx, func() { _ = ln.Close() })
	defer stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(srv.ctx, cancel)()
	wait.Accept(ctx, wait.Backoff{Min: 5 * time.Millisecond, Max: time.Second}, ln.Accept, welcome, func(err error, _ bool) {
		srv.warn("cannot accept clients; trying again until it passes", "address", ln.Addr().String(), "error", err)
	})
	return ErrServerClosed
}

func (srv *Server) listen(ln net.Listener) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.draining {
		return false
	}
	srv.listeners[ln] = true
	if !srv.sweeping {
		srv.sweeping = true
		srv.wg.Go(srv.sweep)
	}
	return true
}

func (srv *Server) unlisten(ln net.Listener) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.listeners, ln)
	_ = ln.Close() // closed already, unless accepting failed
}

// welcome starts a client's session or refuses the client. At the limit, an unfinished login of
// the source with the most is closed, so that silent connections cannot keep clients out.
func (srv *Server) welcome(nc net.Conn, r *reader) {
	srv.stats.accepted.Add(1)
	if tc, ok := nc.(*net.TCPConn); ok {
		if err := tc.SetKeepAliveConfig(link.KeepAlive); err != nil {
			srv.cfg.Logger.Debug("cannot enable keep-alive", "client", nc.RemoteAddr().String(), "error", err)
		}
	}
	s := newSession(srv, nc)
	s.reader = r
	var silent *session
	source := newcomers.Source(nc.RemoteAddr())
	srv.mu.Lock()
	closed, full := srv.draining, len(srv.sessions) >= srv.cfg.MaxConnections
	if full && !closed {
		var ok bool
		silent, ok = srv.logins.YieldTo(source, srv.cfg.Patience)
		if full = !ok; full {
			srv.overflow = time.Now()
		}
	}
	if !closed && !full {
		for {
			srv.nextID++
			if s.client.ID = proxyIDs + srv.nextID%proxyIDCount; srv.sessions[s.client.ID] == nil {
				break
			}
		}
		srv.sessions[s.client.ID] = s
		srv.logins.AddFrom(s, source)
		srv.stats.connections.Add(1)
		srv.wg.Go(func() { s.run(srv.ctx) })
	}
	srv.mu.Unlock()
	if silent != nil || full {
		srv.warn("too many clients: closing unfinished logins, or refusing new clients", "limit", srv.cfg.MaxConnections)
	}
	if silent != nil {
		srv.stats.refused.Add(1)
		silent.ctl.end(stopDrain)
	}
	switch {
	case closed:
		_ = nc.Close()
	case full:
		srv.stats.refused.Add(1)
		_ = nc.SetDeadline(soon())
		// Before the greeting an ERR packet has no SQLSTATE.
		_, _ = nc.Write(packet.AppendPacket(nil, 0, packet.AppendERR(nil, &packet.Error{Code: packet.CodeConCount, Message: "Too many connections"})))
		_ = nc.Close()
	}
}

// remove forgets a session that has ended.
func (srv *Server) remove(s *session) {
	srv.uncountUser(s)
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.sessions, s.client.ID)
	srv.logins.Remove(s)
	srv.stats.connections.Add(-1)
}

// countUser counts a login. It reports false if the user's limit is reached.
func (srv *Server) countUser(s *session, user User) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if user.MaxConnections > 0 && srv.perUser[user.Name] >= user.MaxConnections {
		srv.refusals[user.Name] = time.Now()
		return false
	}
	srv.perUser[user.Name]++
	srv.logins.Remove(s)
	s.counted = user.Name
	return true
}

func (srv *Server) uncountUser(s *session) {
	if s.counted == "" {
		return
	}
	srv.places.Leave(s.client.ID)
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.perUser[s.counted]--; srv.perUser[s.counted] <= 0 {
		delete(srv.perUser, s.counted)
		delete(srv.refusals, s.counted)
	}
	s.counted = ""
}

// session returns the session with a connection id, nil if there is none.
func (srv *Server) session(id uint32) *session {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.sessions[id]
}

// all returns a snapshot of the sessions.
func (srv *Server) all() []*session {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	list := make([]*session, 0, len(srv.sessions))
	for _, s := range srv.sessions {
		list = append(list, s)
	}
	return list
}

// Shutdown stops accepting and waits for all sessions. Each session ends after its current command
// or transaction. When ctx ends, Shutdown aborts the remaining sessions and returns their number in
// an error.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.mu.Lock()
	srv.draining = true
	for ln := range srv.listeners {
		_ = ln.Close() // Serve returns ErrServerClosed in any case
	}
	srv.mu.Unlock()
	for _, s := range srv.all() {
		s.ctl.end(stopDrain)
	}
	srv.waitSessions(ctx)
	cut := srv.all()
	for _, s := range cut {
		s.ctl.end(stopShutdown)
	}
	srv.cancel()
	srv.wg.Wait()
	srv.queries.close()
	srv.closeIdleCheckers(nil, 0)
	srv.closePools()
	srv.book.Close()
	srv.sweepRouters(true)
	if len(cut) > 0 {
		return fmt.Errorf("mysql: shutdown cut off %d sessions: %w", len(cut), context.Cause(ctx))
	}
	return nil
}

// waitSessions waits until no session is left or ctx ends.
func (srv *Server) waitSessions(ctx context.Context) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		srv.mu.Lock()
		left := len(srv.sessions)
		srv.mu.Unlock()
		if left == 0 {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
