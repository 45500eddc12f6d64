package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"
)

// Connections come from three pools, called lanes. The urgent lane serves only Fence. The fence lane serves only
// SetReadOnly, so that nothing delays the end of a lease. Each lane keeps a connection open, in case the server accepts
// no more.
const (
	workConnections    = 4 + questions
	questions          = 7 // queries that may hang: see question
	urgentConnections  = 3
	fenceConnections   = 2
	connectionLifetime = 10 * time.Minute
	readyInterval      = 5 * time.Second // between checks of the fence lane's connection
)

// Server is the local database server. It is safe for concurrent use. Modifying operations run one at a time, except
// SetReadOnly, which waits for none.
type Server struct {
	cfg    Config
	log    hclog.Logger
	work   *sql.DB
	urgent *sql.DB
	last   *sql.DB // the fence lane

	connector driver.Connector // of all three lanes

	processes processes
	version   atomic.Pointer[string] // in the server's newest greeting
	tls       tlsMemory
	ready     atomic.Pointer[time.Time] // when the fence lane last worked

	underprivileged atomic.Bool // connections may have been opened while the account lacked a privilege

	life   context.Context // until Close
	end    context.CancelFunc
	asking sync.WaitGroup // questions in flight
	// The recurring queries.
	stateOf, binlogEnd, bypassing, viewing, waking, readying, logsAfter question

	binlogPos atomic.Pointer[string]            // as State last saw it
	filters   atomic.Pointer[map[string]string] // of the binary log, as last seen
	disks     []string                          // the kernel's statistics files; guarded by stateOf

	changing chan struct{}             // holds one token while an operation changes the server
	behind   sync.WaitGroup            // Promote's background work
	fences   atomic.Uint64             // counts SetReadOnly calls
	swept    atomic.Bool               // open transactions were killed since the server became read-only
	trxRead  atomic.Pointer[time.Time] // of our last reading of INNODB_TRX

	beforeReset atomic.Pointer[func(context.Context, []string, GTIDState) error]
}

// New checks cfg. It does no I/O.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	s := &Server{cfg: cfg, log: cfg.Logger.With("server", cfg.Address), changing: make(chan struct{}, 1),
		stateOf: newQuestion(), binlogEnd: newQuestion(), bypassing: newQuestion(), viewing: newQuestion(), waking: newQuestion(),
		readying: newQuestion(), logsAfter: newQuestion()}
	s.tls.path, s.tls.log = cfg.TLSMemory, s.log
	connector, err := newConnector(dialConfig{
		address: cfg.Address, socket: cfg.Socket, user: cfg.User, password: cfg.Password,
		tls: cfg.TLS, timeout: cfg.StatementTimeout, log: cfg.Logger, peer: s.processes.dialed,
		greeted: func(g greeting) { s.version.Store(&g.version) },
	})
	if err != nil {
		return nil, err
	}
	s.connector = connector
	s.life, s.end = context.WithCancel(context.Background())
	s.work, s.urgent, s.last = sql.OpenDB(connector), sql.OpenDB(connector), sql.OpenDB(connector)
	for db, n := range map[*sql.DB]int{s.work: workConnections, s.urgent: urgentConnections, s.last: fenceConnections} {
		db.SetMaxOpenConns(n)
		db.SetMaxIdleConns(1)
		db.SetConnMaxLifetime(connectionLifetime)
	}
	return s, nil
}

// Close waits up to a statement timeout for Promote's background work, then closes the connections. Other operations in
// flight fail.
func (s *Server) Close() error {
	s.end()
	s.asking.Wait()
	s.behind.Wait()
	s.processes.mu.Lock()
	s.processes.release()
	s.processes.mu.Unlock()
	return errors.Join(s.work.Close(), s.urgent.Close(), s.last.Close())
}

// KeepReady keeps a working connection in the fence lane.
func (s *Server) KeepReady(ctx context.Context) error {
	if at := s.ready.Load(); at != nil && time.Since(*at) < readyInterval && s.last.Stats().OpenConnections > 0 {
		return nil
	}
	if err := s.last.PingContext(ctx); err != nil {
		return fmt.Errorf("the connection for fencing: %w", err)
	}
	now := time.Now()
	s.ready.Store(&now)
	return nil
}

// Address is the datasource's address.
func (s *Server) Address() string { return s.cfg.Address }

// Ping asks the server for a sign of life within the statement timeout. An
// error wraps ErrUnreachable if no connection could be made.
func (s *Server) Ping(ctx context.Context) error {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return err
	}
	defer c.close()
	_, err = c.value(ctx, "ping", "SELECT 1")
	return err
}

// begin waits for its turn to change the server. end gives the turn back.
func (s *Server) begin(ctx context.Context, what string) (end func(), err error) {
	select {
	case s.changing <- struct{}{}:
		return func() { <-s.changing }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: another operation runs: %w", what, ctx.Err())
	}
}

// session takes a connection of its own from a lane.
func (s *Server) session(ctx context.Context, lane *sql.DB) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StatementTimeout)
	defer cancel()
	conn, err := lane.Conn(ctx)
	if foreign := s.unsupported(); foreign != nil && Answered(err) { // zero's accounts cannot be made there
		return nil, fmt.Errorf("%w; it also refuses the login: %w", foreign, err)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w: %w", s.cfg.Address, ErrUnreachable, err)
	}
	return &session{conn: conn, timeout: s.cfg.StatementTimeout, local: s, nudge: s.nudge, effort: s.effort}, nil
}

// workSession takes a connection from the work lane and refuses an unsupported server.
func (s *Server) workSession(ctx context.Context) (*session, error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return nil, err
	}
	if err := c.supported(ctx); err != nil {
		c.close()
		return nil, fmt.Errorf("%s: %w", s.cfg.Address, err)
	}
	return c, nil
}

// detached returns a context for cleanup that must outlive ctx.
func (s *Server) detached(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), s.cfg.StatementTimeout)
}

// driverLog logs the driver's messages at debug level. Errors reach the caller anyway.
type driverLog struct{ log hclog.Logger }

func (l driverLog) Print(v ...any) { l.log.Debug("mysql driver", "message", fmt.Sprint(v...)) }

var _ mysql.Logger = driverLog{}
