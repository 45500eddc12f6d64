package ingress

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// acceptPause is the wait after a failed accept, and for room.
	acceptPause = 10 * time.Millisecond
	// warnEvery is the least time between two warnings.
	warnEvery = time.Minute
)

// Handler serves a connection and must close it, possibly after returning. ctx ends with [Server.Close].
type Handler func(ctx context.Context, c *Conn)

// Config configures a [Server]. The server closes a connection whose handler is nil.
type Config struct {
	Traffic, Sections, Tunnel, Plain, TLS, HTTP Handler
	// SecureTraffic gets TLS connections that offer ServiceALPN.
	SecureTraffic Handler
	PlainMagic    string
	// Express may take a connection before Traffic gets it. Express must not block, and reads nothing unless it returns true.
	Express func(Arrival) bool
	// Balancers are the peers that may name their client in a PROXY header.
	Balancers []netip.Prefix

	Files            *relay.Files  // each accepted connection takes one
	HandshakeTimeout time.Duration // from accept to Established; 5 s
	MaxHandshakes    int           // connections before Established; 4,096
	Logger           hclog.Logger  // nil: quiet
}

// Counters counts connections. Open is a gauge; the others only rise.
type Counters struct {
	Open      atomic.Int64
	Full      atomic.Int64 // refused for lack of descriptors
	Evicted   atomic.Int64 // closed during the handshake, to make room
	Slow      atomic.Int64 // chose no protocol in time
	Malformed atomic.Int64 // spoke no protocol of this port
}

// Server passes connections to their handlers.
type Server struct {
	Counters Counters

	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	workers sync.WaitGroup
	warned  atomic.Int64 // unix nanoseconds

	mu      sync.Mutex
	pending newcomers.List[*Conn]
}

// New returns a server. It does no I/O: call Serve.
func New(cfg Config) *Server {
	cfg.HandshakeTimeout = cmp.Or(cfg.HandshakeTimeout, 5*time.Second)
	cfg.MaxHandshakes = cmp.Or(cfg.MaxHandshakes, 4096)
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	s := &Server{cfg: cfg}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Serve accepts connections until ln is closed. ln must return *net.TCPConn.
func (s *Server) Serve(ln net.Listener) {
	port := &acceptor{server: s, ln: ln}
	wait.Accept(s.ctx, wait.Backoff{Min: acceptPause, Max: acceptPause}, port.next, s.admit, func(err error, _ bool) {
		s.warn("cannot accept connections; trying again", "address", ln.Addr(), "error", err)
	})
}

// admit serves an accepted connection, or closes it if there is no room.
func (s *Server) admit(c *Conn) {
	if s.makeRoom() {
		s.begin(c)
		return
	}
	s.Counters.Full.Add(1)
	s.warn("refusing connections: too many are open; raise the open-file limit or add a proxy", "open", s.Counters.Open.Load())
	_ = c.TCPConn.Close()
}

// Handshakes returns the number of connections that are not yet established.
func (s *Server) Handshakes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending.Len()
}

// takeFile takes a descriptor, and leaves another for the connection's target.
func (s *Server) takeFile() bool {
	if !s.cfg.Files.Take(2) {
		return false
	}
	s.cfg.Files.Give(1)
	return true
}

// release follows the close of a connection.
func (s *Server) release() {
	s.cfg.Files.Give(1)
	s.Counters.Open.Add(-1)
}

// makeRoom takes a descriptor for a handshake. At a limit, the oldest handshakes go.
// While every handshake is too young for that, new connections wait in the listener's queue.
func (s *Server) makeRoom() bool {
	for {
		handshakes := s.Handshakes()
		if handshakes < s.cfg.MaxHandshakes && s.takeFile() {
			return true
		}
		if handshakes == 0 {
			return false
		}
		s.mu.Lock()
		oldest, ok := s.pending.Yield(newcomers.Patience)
		s.mu.Unlock()
		if ok {
			s.Counters.Evicted.Add(1)
			_ = oldest.Close()
		} else {
			time.Sleep(acceptPause)
		}
	}
}

func (s *Server) begin(c *Conn) {
	s.Counters.Open.Add(1)
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		_ = c.Close()
		return
	}
	defer s.mu.Unlock()
	s.pending.Add(c)
	s.workers.Go(func() { s.serve(c) })
}

func (s *Server) serve(c *Conn) {
	handle, err := s.sniff(c)
	switch {
	case err == nil:
		handle(s.ctx, c)
		return
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.Counters.Slow.Add(1)
	case err == errUntrustedOrigin:
		s.Counters.Malformed.Add(1)
		s.warn("closed a connection", "source", c.Source(), "error", err)
	case err != io.EOF && !errors.Is(err, net.ErrClosed):
		s.Counters.Malformed.Add(1)
		s.cfg.Logger.Debug("closed a connection", "source", c.Source(), "error", err)
	}
	_ = c.Close()
}

func (s *Server) warn(msg string, args ...any) {
	if now, last := time.Now().UnixNano(), s.warned.Load(); now-last > int64(warnEvery) && s.warned.CompareAndSwap(last, now) {
		s.cfg.Logger.Warn(msg, args...)
	}
}

// Close ends the handshakes and the handlers' context, and waits for the handlers. The caller closes the listeners.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	pending := slices.Collect(s.pending.All())
	s.mu.Unlock()
	for _, c := range pending {
		_ = c.Close()
	}
	s.workers.Wait()
}
