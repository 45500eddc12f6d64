package simnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	firstPort = 32768 // of the ports that the network chooses
	backlog   = 4096  // connections that may wait for Accept; more are refused
)

var (
	loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	networks sync.Map // *network by bubbleNumber
)

// network holds the listeners of one bubble, and is the Link of all its connections.
type network struct {
	delay atomic.Int64 // nanoseconds

	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	chosen    int // how many ports freePort has tried
}

func (*network) Blocked() bool { return false }

func (n *network) Transit(int) (sending, delay time.Duration) {
	return 0, time.Duration(n.delay.Load())
}

func ownNetwork() *network {
	n, _ := networks.LoadOrStore(bubbleNumber(), &network{listeners: map[netip.AddrPort]*listener{}})
	return n.(*network)
}

// SetDelay makes each later write in the caller's bubble travel for d. At first, writes take no time.
// A loop of requests needs a delay, because the clock stands still while any goroutine can run.
func SetDelay(d time.Duration) { ownNetwork().delay.Store(int64(d)) }

// Listen is net.Listen for TCP. In a bubble any IP address will do, and an empty host or localhost means 127.0.0.1.
func Listen(address string) (net.Listener, error) {
	if !Simulated() {
		return net.Listen("tcp", address)
	}
	at, err := parse(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	n := ownNetwork()
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.freePort(at.Addr())
	}
	if n.listeners[at] != nil {
		return nil, failure("listen", at, os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	l := &listener{net: n, at: at, waiting: make(chan *Conn, backlog)}
	n.listeners[at] = l
	return l, nil
}

// Dial connects to a listener. As in TCP, it returns without waiting for Accept.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	if !Simulated() {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	n := ownNetwork()
	return dial(ctx, address, n, n)
}

func dial(ctx context.Context, address string, there, back Link) (net.Conn, error) {
	at, err := parse(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if err := ctx.Err(); err != nil {
		return nil, failure("dial", at, err)
	}
	n := ownNetwork()
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[at]
	if l == nil || len(l.waiting) == backlog {
		return nil, failure("dial", at, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	near, far := Pipe(net.TCPAddrFromAddrPort(n.freePort(loopback)), l.Addr(), there, back)
	l.waiting <- far
	return near, nil
}

// DialContext is Dial in the shape that http.Transport takes.
func DialContext(ctx context.Context, _, address string) (net.Conn, error) { return Dial(ctx, address) }

func parse(address string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if host == "" || host == "localhost" {
		host = loopback.String()
	}
	if _, err := netip.ParseAddr(host); err != nil {
		return netip.AddrPort{}, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return netip.ParseAddrPort(net.JoinHostPort(host, port))
}

// freePort takes ports in turn, so that the address of a closed listener stays free for its restart.
func (n *network) freePort(ip netip.Addr) netip.AddrPort {
	for {
		at := netip.AddrPortFrom(ip, uint16(firstPort+n.chosen%(1<<16-firstPort)))
		n.chosen++
		if n.listeners[at] == nil {
			return at
		}
	}
}

func failure(op string, at netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

type listener struct {
	net     *network
	at      netip.AddrPort
	waiting chan *Conn // sent to and closed under net.mu
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	if c, open := <-l.waiting; open {
		return c, nil
	}
	return nil, failure("accept", l.at, net.ErrClosed)
}

// Close frees the address, and resets the connections that were not accepted.
func (l *listener) Close() error {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.net.listeners[l.at] != l {
		return failure("close", l.at, net.ErrClosed)
	}
	delete(l.net.listeners, l.at)
	close(l.waiting)
	for c := range l.waiting {
		c.Reset()
	}
	return nil
}
