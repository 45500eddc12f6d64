package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/wire"
)

// TrafficHandler takes over a connection after its op-1 frame. [Unwrap] returns
// the bare connection for splicing. The server closes the connection when the
// handler returns or ctx ends.
type TrafficHandler func(ctx context.Context, conn net.Conn, req wire.TrafficRequest)

// StreamHandler is like TrafficHandler, for a Hello of type listen or target.
// The connection carries raw bytes after the Hello's answer.
type StreamHandler func(ctx context.Context, conn net.Conn, p wire.Principal)

// ServerConfig configures a [Server]. Zero values select the defaults. An op
// with a nil handler closes the connection without a reply.
type ServerConfig struct {
	Agent   PlainOps       // op 0: updates and queries of sections
	Traffic TrafficHandler // op 1
	Hello   HelloHandler   // op 2, together with Invoker.Handler
	Stream  StreamHandler  // op 2, connection types listen and target
	Detours *Detours       // op 2 through a follower; nil: none

	// Permit runs at the first op-0 frame of a connection. Its result judges that frame and each later one.
	// Without Permit, every caller may use every section.
	Permit func(conn net.Conn) SectionPermit

	Invoker wire.Config // of every op-2 connection
	// OnConnect runs after the Hello's answer and before the first request is
	// read. It must not block. OnClose runs after all the invoker's handlers
	// have returned.
	OnConnect func(inv *wire.Invoker)
	OnClose   func(inv *wire.Invoker, reason error)
	// Stranger reports a caller that has yet to prove itself after its Hello. A full server may evict it. It may be nil.
	Stranger func(p wire.Principal) bool

	MaxConns     int           // open connections; one more evicts the oldest without a frame or is closed; 10,000
	Patience     time.Duration // minimum time before eviction; [newcomers.Patience]
	FrameTimeout time.Duration // from accept to the end of the first frame, and for each that follows on op 0; 30 s
	AgentTimeout time.Duration // for one update or query; 10 s
	WriteTimeout time.Duration // for one reply outside of invokers; 10 s
	Logger       hclog.Logger  // nil: quiet
}

// Validate refuses negative values.
func (c ServerConfig) Validate() error {
	if c.MaxConns < 0 || c.Patience < 0 || c.FrameTimeout < 0 || c.AgentTimeout < 0 || c.WriteTimeout < 0 {
		return fmt.Errorf("server config: MaxConns %d, Patience %v, FrameTimeout %v, AgentTimeout %v and WriteTimeout %v must not be negative",
			c.MaxConns, c.Patience, c.FrameTimeout, c.AgentTimeout, c.WriteTimeout)
	}
	return c.Invoker.Validate()
}

// ServerCounters counts a server's work. Open and Polled are gauges; the others
// only rise.
type ServerCounters struct {
	Open         atomic.Int64 // connections now
	Polled       atomic.Int64 // open op-0 connections in the poller
	Accepted     atomic.Int64
	Refused      atomic.Int64 // closed because of MaxConns
	BadFrames    atomic.Int64 // connections closed because of what they sent
	Updates      atomic.Int64 // of op 0
	Queries      atomic.Int64 // of op 0
	AgentFailed  atomic.Int64 // updates and queries answered with code 1 because of an error
	HelloRefused atomic.Int64
}

// Server serves frames: op 0, op 1 and op 2 on the same listener.
type Server struct {
	cfg      ServerConfig
	Counters ServerCounters

	greeted atomic.Uint64 // Hellos accepted, for Principal.Order
	relays  chan struct{} // has a value for each connection that is relayed to the leader

	mu        sync.Mutex
	listeners map[net.Listener]struct{}
	conns     map[*serverConn]struct{}
	silent    newcomers.List[*serverConn] // connections without a first frame
	serving   sync.WaitGroup              // of Serve calls
	draining  atomic.Bool                 // set under mu
	cut       sync.Once
	stop      chan struct{} // closed to cut off the remaining connections
}

// serverConn is one accepted connection.
type serverConn struct {
	net.Conn               // owned by the connection's goroutine; replaced after polling
	poller   *op0Poller    // nil if the connection cannot be polled
	inv      *wire.Invoker // set after the Hello
	permit   SectionPermit // judges each op-0 request; nil allows all
	welcome  bool          // permit has passed a request
	busy     atomic.Bool   // a draining server leaves a busy connection open

	mu     sync.Mutex
	polled *polledConn // takes the place of Conn
	closed bool
}

// NewServer makes a server. It does no I/O: call Serve.
func NewServer(cfg ServerConfig) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.MaxConns == 0 {
		cfg.MaxConns = 10_000
	}
	if cfg.Patience == 0 {
		cfg.Patience = newcomers.Patience
	}
	if cfg.FrameTimeout == 0 {
		cfg.FrameTimeout = 30 * time.Second
	}
	if cfg.AgentTimeout == 0 {
		cfg.AgentTimeout = 10 * time.Second
	}
	if cfg.WriteTimeout == 0 {
		cfg.WriteTimeout = 10 * time.Second
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	if cfg.Invoker.Logger == nil {
		cfg.Invoker.Logger = cfg.Logger
	}
	if cfg.Invoker.Counters == nil {
		cfg.Invoker.Counters = new(wire.Counters)
	}
	return &Server{
		cfg:       cfg,
		relays:    make(chan struct{}, cfg.MaxConns/relayShare),
		listeners: make(map[net.Listener]struct{}),
		conns:     make(map[*serverConn]struct{}),
		stop:      make(chan struct{}),
	}, nil
}

// InvokerCounters are the counters that all op-2 connections share.
func (s *Server) InvokerCounters() *wire.Counters { return s.cfg.Invoker.Counters }

// ErrServerClosed means that Shutdown was called.
var ErrServerClosed = errors.New("server is shut down")

// Serve serves l, which may come from a [Mux], until ctx ends, l is closed or
// Shutdown is called. On return, l and its connections are closed and their
// goroutines have ended.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	defer l.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	if s.draining.Load() {
		s.mu.Unlock()
		return ErrServerClosed
	}
	s.listeners[l] = struct{}{}
	s.serving.Add(1)
	s.mu.Unlock()
	defer s.serving.Done()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()

	var wg sync.WaitGroup
	var cut sync.WaitGroup
	cut.Go(func() {
		select {
		case <-s.stop:
			cancel()
		case <-ctx.Done():
		}
	})
	var poller *op0Poller
	if ops, ok := s.cfg.Agent.(BatchOps); ok {
		var err error
		if poller, err = newOp0Poller(ctx, s, ops); err == nil {
			cut.Go(poller.run)
		} else {
			s.cfg.Logger.Warn("connections of op 0 are not polled, and cost more", "error", err)
		}
	}
	acceptLoop(ctx, l, s.cfg.Logger, func(conn net.Conn) {
		s.Counters.Accepted.Add(1)
		c := &serverConn{Conn: conn, poller: poller}
		if !s.admit(c) {
			conn.Close()
			return
		}
		accepted := acceptedAt(conn)
		wg.Go(func() {
			defer s.dismiss(c)
			s.serveConn(ctx, c, accepted)
		})
	})
	s.mu.Lock()
	delete(s.listeners, l)
	draining := s.draining.Load()
	s.mu.Unlock()
	if !draining {
		cancel() // l was closed by its owner
	}
	wg.Wait()
	cancel()
	cut.Wait()
	return nil
}

// setBusy marks c. It returns false if the server is draining and c must end.
// No lock is needed: Shutdown sets draining before it reads busy, so one side
// sees the other's write.
func (s *Server) setBusy(c *serverConn, busy bool) bool {
	c.busy.Store(busy)
	return !s.draining.Load()
}

// Shutdown closes the listeners and the idle connections. It waits for requests
// and relays in flight, and for all Serve calls. If ctx ends first, Shutdown
// cuts off the rest and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	var drains sync.WaitGroup
	s.mu.Lock()
	s.draining.Store(true)
	for l := range s.listeners {
		l.Close()
	}
	for c := range s.conns {
		switch {
		case c.inv != nil:
			drains.Go(func() {
				if err := c.inv.Drain(ctx); err != nil {
					s.cfg.Logger.Debug("drain", "remote", c.RemoteAddr(), "error", err)
				}
			})
		case !c.busy.Load():
			c.Close()
		}
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() { // the cut below ends every Serve, and so this goroutine
		defer close(done)
		s.serving.Wait()
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("shut down: connections were cut off: %w", ctx.Err())
	}
	s.cut.Do(func() { close(s.stop) })
	<-done
	drains.Wait()
	return err
}
