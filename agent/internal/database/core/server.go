package core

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

	"github.com/zerokeeper/zero/transport/distance"
)

// Connections come from three pools, called lanes. The urgent lane serves only Fence. The fence lane serves only
// SetReadOnly, so that nothing delays the end of a lease. Each lane keeps a connection open, in case the server accepts
// no more.
const (
	workConnections    = 4 + questions
	questions          = 10 // queries that may hang: see Question
	urgentConnections  = 3
	fenceConnections   = 2
	connectionLifetime = 10 * time.Minute
	readyInterval      = 5 * time.Second // between checks of the fence lane's connection
)

// Server is what both flavors have of the local database server. It is safe for concurrent use. Modifying operations run one at a time, except
// SetReadOnly, which waits for none.
type Server struct {
	Cfg    Config
	Log    hclog.Logger
	Work   *sql.DB
	Urgent *sql.DB
	Last   *sql.DB // the fence lane

	Unmarked atomic.Int64 // the start time of a process that is known not to be empty (R42)

	connector driver.Connector // of all three lanes
	dialects  Dialects

	processes processes
	version   atomic.Pointer[string] // in the server's newest greeting
	group     membership
	tls       tlsMemory
	ready     atomic.Pointer[time.Time] // when the fence lane last worked

	named       sync.Map // namedServer by address
	sourceNames sourceNames
	distances   distance.Table // to the servers that the agent has logged in to

	forgetting      atomic.Bool // a promotion is about to drop the former source
	underprivileged atomic.Bool // connections may have been opened while the account lacked a privilege

	life   context.Context // until Close
	end    context.CancelFunc
	asking sync.WaitGroup // questions in flight
	// The recurring queries.
	StateOf, BinlogEnd, Bypassing, Viewing, Filtering, Waking, Readying, Queueing, Orphans, OldestLog Question

	disks []string // the kernel's statistics files; guarded by StateOf

	// AdminSession is the id of the session that mysql.DBA.Keep has opened, or 0.
	AdminSession atomic.Uint64
	// Unfencing is odd while the agent has lifted super_read_only for one statement of its own, and counts those times.
	Unfencing  atomic.Uint64
	StaleLogin atomic.Bool // Follow must store the replication password again, and then clears this

	accountChange chan struct{} // holds one token during a DBA.Apply

	changing chan struct{}             // the change lock: holds one token while an operation changes the server
	Behind   sync.WaitGroup            // the background work of Promote and haltChannel
	Fences   atomic.Uint64             // counts SetReadOnly calls
	Swept    atomic.Bool               // open transactions were killed since the server became read-only
	trxRead  atomic.Pointer[time.Time] // of our last reading of INNODB_TRX

	// The change lock guards these.
	operations uint64 // counts the operations that have begun
	parked     uint64 // the last operation that parked the replica
	standingBy uint64 // the last operation that made the candidate stand by

	Lifts Lifts
	Kept  KeptLogs
	Stops Stops

	dumpOwners dumpOwners
	channel    channelState
}

// New checks cfg. It does no I/O.
func New(cfg Config, dialects Dialects) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	s := &Server{Cfg: cfg, dialects: dialects, Log: cfg.Logger.With("server", cfg.Address), changing: make(chan struct{}, 1), accountChange: make(chan struct{}, 1),
		StateOf: NewQuestion(), BinlogEnd: NewQuestion(), Bypassing: NewQuestion(), Viewing: NewQuestion(), Waking: NewQuestion(),
		Filtering: NewQuestion(), Readying: NewQuestion(), Queueing: NewQuestion(), Orphans: NewQuestion(), OldestLog: NewQuestion()}
	s.tls.path, s.tls.log = cfg.TLSMemory, s.Log
	s.Lifts.path, s.Lifts.log = cfg.LiftedSettings, s.Log
	s.Kept.path, s.Kept.log = cfg.KeptRelayLog, s.Log
	s.sourceNames.path, s.sourceNames.log = cfg.SourceNames, s.Log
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
	s.Work, s.Urgent, s.Last = sql.OpenDB(connector), sql.OpenDB(connector), sql.OpenDB(connector)
	for db, n := range map[*sql.DB]int{s.Work: workConnections, s.Urgent: urgentConnections, s.Last: fenceConnections} {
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
	s.Behind.Wait()
	s.Stops.awaitFile()
	s.processes.mu.Lock()
	s.processes.release()
	s.processes.mu.Unlock()
	return errors.Join(s.Work.Close(), s.Urgent.Close(), s.Last.Close())
}

// KeepReady keeps a working connection in the fence lane.
func (s *Server) KeepReady(ctx context.Context) error {
	if at := s.ready.Load(); at != nil && time.Since(*at) < readyInterval && s.Last.Stats().OpenConnections > 0 {
		return nil
	}
	if err := s.Last.PingContext(ctx); err != nil {
		return fmt.Errorf("the connection for fencing: %w", err)
	}
	now := time.Now()
	s.ready.Store(&now)
	return nil
}

// Address is the datasource's address.
func (s *Server) Address() string { return s.Cfg.Address }

// Ping asks the server for a sign of life within the statement timeout. An
// error wraps ErrUnreachable if no connection could be made.
func (s *Server) Ping(ctx context.Context) error {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Value(ctx, "ping", "SELECT 1")
	return err
}

// Begin takes the change lock, which lets one operation at a time change the server. end releases it.
func (s *Server) Begin(ctx context.Context, what string) (end func(), err error) {
	if ctx.Err() != nil { // it would change nothing, but count as a change
		return nil, fmt.Errorf("%s: %w", what, ctx.Err())
	}
	select {
	case s.changing <- struct{}{}:
		s.operations++
		return func() { <-s.changing }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: another operation runs: %w", what, ctx.Err())
	}
}

// follows reports whether the running operation is the first after the one with that number.
func (s *Server) follows(operation uint64) bool { return operation != 0 && s.operations == operation+1 }

// Session takes a connection of its own from a lane.
func (s *Server) Session(ctx context.Context, lane *sql.DB) (*Session, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
	defer cancel()
	conn, err := lane.Conn(ctx)
	if foreign := s.Unsupported(); foreign != nil && Answered(err) { // zero's accounts cannot be made there
		return nil, fmt.Errorf("%w; it also refuses the login: %w", foreign, err)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w: %w", s.Cfg.Address, ErrUnreachable, err)
	}
	return &Session{Conn: conn, Timeout: s.Cfg.StatementTimeout, local: s, dialect: s.dialects[s.Flavor()]}, nil
}

// WorkSession takes a connection from the work lane and refuses an unsupported server.
func (s *Server) WorkSession(ctx context.Context) (*Session, error) {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return nil, err
	}
	if v, greeted := s.Greeted(); greeted && v.Supported() == nil { // saves a query, and clients may be waiting
		return c, nil
	}
	if err := c.Supported(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", s.Cfg.Address, err)
	}
	return c, nil
}

// Detached returns a context for cleanup that must outlive ctx.
func (s *Server) Detached(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), s.Cfg.StatementTimeout)
}

// driverLog logs the driver's messages at debug level. Errors reach the caller anyway.
type driverLog struct{ log hclog.Logger }

func (l driverLog) Print(v ...any) { l.log.Debug("mysql driver", "message", fmt.Sprint(v...)) }

var _ mysql.Logger = driverLog{}

// Change runs one operation that changes the server.
func (s *Server) Change(ctx context.Context, what string, f func(*Session) error) error {
	end, err := s.Begin(ctx, what)
	if err != nil {
		return err
	}
	defer end()
	c, err := s.WorkSession(ctx)
	if err == nil {
		err = f(c)
		c.Close()
	}
	if err != nil {
		return fmt.Errorf("%s of %s: %w", what, s.Cfg.Address, err)
	}
	return nil
}
