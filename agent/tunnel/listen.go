package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

// routeWait is how long a visitor waits for a failover or a move.
const routeWait = 3 * time.Second

var errOffline = errors.New("this client has no node that answers")

// listener is the local port of one transfer.
type listener struct {
	protocol.Listen
	client   *Client
	networks protocol.Networks
	ctx      context.Context // ends with the transfer, and resets its streams
	cancel   context.CancelFunc
	done     chan struct{}                 // closed once the port is free
	port     atomic.Pointer[protocol.Port] // nil before the first attempt
}

// keepListens opens and closes ports as the listing changes. The ports stay open while the client is offline.
func (c *Client) keepListens() {
	running := map[protocol.Listen]*listener{}
	for c.ctx.Err() == nil {
		news := c.news.next()
		if in := c.current.Load(); in != nil {
			c.adjustListens(running, in.listing.Load().Listens)
			in.offerPorts(running)
		}
		c.await(news)
	}
}

func (c *Client) adjustListens(running map[protocol.Listen]*listener, wanted []protocol.Listen) {
	for spec, l := range running {
		if !slices.Contains(wanted, spec) {
			l.cancel()
			<-l.done
			delete(running, spec)
		}
	}
	for _, spec := range wanted {
		if running[spec] == nil {
			l := &listener{Listen: spec, client: c, networks: protocol.ParseNetworks(spec.AllowFrom), done: make(chan struct{})}
			l.ctx, l.cancel = context.WithCancel(c.ctx)
			running[spec] = l
			c.tasks.Go(l.run)
		}
	}
}

// run keeps trying a port that it cannot open.
func (l *listener) run() {
	defer close(l.done)
	for failures := 0; l.ctx.Err() == nil; failures++ {
		if err := l.serve(); l.ctx.Err() == nil && l.note("", err.Error()) {
			l.client.report.log.Warn("cannot listen; trying again", "transfer", l.Transfer, "address", l.Address, "error", err)
		}
		wait.Sleep(l.ctx, backoff(failures, time.Second))
	}
}

// serve returns why the port is not open.
func (l *listener) serve() error {
	host, port, err := l.client.policy.listenAddress(l.ctx, l.Address)
	if err != nil {
		return err
	}
	family, address := "", net.JoinHostPort(host.String(), port)
	if host.Is4() {
		family = "4" // otherwise 0.0.0.0 includes IPv6
	}
	switch l.Type {
	case api.TransferTCP:
		return l.serveTCP("tcp"+family, address, l.openFixed)
	case api.TransferSOCKS5:
		return l.serveTCP("tcp"+family, address, l.openSOCKS)
	case api.TransferUDP:
		return l.serveUDP("udp"+family, address)
	}
	return fmt.Errorf("the port forward type %q is unknown: upgrade this client", l.Type)
}

// hold announces an open port, and closes the port when the transfer ends or release is called.
func (l *listener) hold(address net.Addr, closePort func() error) (release func()) {
	l.note(address.String(), "")
	l.client.report.event(Event{Kind: Listening, Transfer: l.Transfer, Address: address.String()})
	stop := context.AfterFunc(l.ctx, func() { closePort() })
	return func() {
		stop()
		closePort()
		l.client.report.event(Event{Kind: Closed, Transfer: l.Transfer, Address: address.String()})
	}
}

// admit checks a visitor's address and logs it.
func (l *listener) admit(visitor netip.AddrPort) bool {
	report := &l.client.report
	if !l.networks.Admit(visitor.Addr()) {
		report.visitors.Refused(report.log, l.Transfer, visitor)
		return false
	}
	report.visitors.Admitted(report.log, l.Transfer, visitor)
	return true
}

// openOf describes a visitor's connection. Only a socks5 visitor names a destination.
func openOf(conn net.Conn, destination string) protocol.Open {
	return protocol.Open{Address: destination, Source: conn.RemoteAddr().String(), Local: conn.LocalAddr().String()}
}

// opener opens the stream of a visitor. It closes the visitor's connection on failure.
type opener func(*net.TCPConn) (*stream.Stream, error)

func (l *listener) serveTCP(network, address string, open opener) error {
	config := net.ListenConfig{KeepAlive: -1} // stream.Join turns keep-alive on later
	config.SetMultipathTCP(false)
	port, err := config.Listen(l.ctx, network, address)
	if err != nil {
		return err
	}
	defer l.hold(port.Addr(), port.Close)()
	c := l.client
	admit := func(conn *net.TCPConn) {
		if !l.admit(protocol.ParseAddress(conn.RemoteAddr().String())) {
			relay.Reset(conn)
			return
		}
		if !c.files.Take(streamFiles) {
			c.report.warn(tooManyStreams)
			relay.Reset(conn)
			return
		}
		c.tasks.Go(func() { l.visit(conn, open) })
	}
	const pause = 100 * time.Millisecond
	wait.Accept(l.ctx, wait.Backoff{Min: pause, Max: pause}, port.(*net.TCPListener).AcceptTCP, admit, func(err error, _ bool) {
		c.report.warn("cannot accept a connection", "transfer", l.Transfer, "error", err)
	})
	return net.ErrClosed
}

func (l *listener) visit(conn *net.TCPConn, open opener) {
	l.client.tasks.Add(1) // a parked stream outlives this call
	done := func(err error) {
		if err != nil {
			l.client.report.log.Debug("a visitor's connection failed", "transfer", l.Transfer, "visitor", conn.RemoteAddr(), "error", err)
		}
		l.client.files.Give(streamFiles)
		l.client.tasks.Done()
	}
	if s, err := open(conn); err != nil {
		done(err)
	} else {
		stream.Attach(l.ctx, s, conn, stream.Meter{}, done)
	}
}

// openFixed is the opener of a transfer that names its target.
func (l *listener) openFixed(conn *net.TCPConn) (s *stream.Stream, err error) {
	first, err := stream.ReadFirst(conn)
	if err == nil {
		s, _, err = l.open(openOf(conn, ""), first)
	}
	if err != nil {
		relay.Reset(conn)
	}
	return s, err
}

// open opens a stream and logs a failure. It waits out a change of nodes, as long as no byte can have reached the target.
func (l *listener) open(open protocol.Open, first []byte) (s *stream.Stream, in *login, err error) {
	open.Transfer = l.Transfer
	header := open.Encode()
	for began := time.Now(); ; {
		if in = l.client.current.Load(); in == nil || in.silent.Load() {
			err = errOffline
		} else if s, err = in.open(l.scope(in), l.Plain, header, first); err == nil {
			return s, in, nil
		}
		waited := time.Since(began)
		if !transient(err) || waited > routeWait {
			l.client.report.warn("cannot open a stream", "transfer", l.Transfer, "visitor", open.Source, "error", err)
			return nil, nil, err
		}
		if !wait.Sleep(l.ctx, 5*time.Millisecond+waited/8) {
			return nil, nil, err
		}
	}
}

// scope returns the context in which a visitor's stream is opened. For UDP it ends as soon as the client leaves the node,
// because losing datagrams is better than waiting for that node.
func (l *listener) scope(in *login) context.Context {
	if l.Type == api.TransferUDP {
		return in.flows
	}
	return in.ctx
}

// transient reports whether an open is safe and worthwhile to repeat.
func transient(err error) bool {
	if refusal, ok := errors.AsType[*stream.Refusal](err); ok {
		return refusal.Code == stream.Moved
	}
	return err == errOffline || errors.Is(err, stream.ErrNotOpened)
}
