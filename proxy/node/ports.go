package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/datagram"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// portFiles is the number of descriptors of one visitor.
	portFiles = 1
	// portGrace is how long a busy port is no problem, because a transfer that was just deleted may still hold it.
	portGrace = 100 * time.Millisecond
	// acceptPause is the wait after a failed accept.
	acceptPause = 100 * time.Millisecond
)

// Visitors says how people without a tunnel client may reach targets through a node, besides by host name.
type Visitors struct {
	Host        string         // on which the ports open; empty: all addresses
	Ports       []PortRange    // that tcp and udp transfers may open
	ConnectFrom []netip.Prefix // sources of users with an auth code
}

// PortRange includes both ends.
type PortRange struct{ Low, High uint16 }

// ports opens the ports of the transfers that listen on the nodes.
type ports struct {
	node    *Node
	ctx     context.Context // ends when the ports must close; running TCP streams continue
	cancel  context.CancelFunc
	open    sync.WaitGroup // of the ports
	streams sync.WaitGroup

	mu      sync.Mutex
	running map[uint64]context.CancelFunc // by the transfer's index
}

func newPorts(n *Node) *ports {
	p := &ports{node: n, running: make(map[uint64]context.CancelFunc)}
	p.ctx, p.cancel = context.WithCancel(n.ctx)
	return p
}

// begin starts the ports that the directory had before the node followed it, as after a reload.
func (p *ports) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.node.dir.Transfers() {
		p.start(t)
	}
}

// start needs p.mu.
func (p *ports) start(t *api.Transfer) {
	if t != nil && t.OnNodePort() && p.running[t.Index] == nil && p.ctx.Err() == nil {
		ctx, cancel := context.WithCancel(p.ctx)
		p.running[t.Index] = cancel
		p.open.Go(func() { p.keep(ctx, t) })
	}
}

// follow starts and ends the ports of changed transfers.
func (p *ports) follow(changes []directory.Change[api.Transfer]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, change := range changes {
		if old := change.Old; old != nil && p.running[old.Index] != nil {
			p.running[old.Index]()
			delete(p.running, old.Index)
		}
	}
	for _, change := range changes {
		p.start(change.New)
	}
}

// close returns once the ports are free.
func (p *ports) close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.open.Wait()
}

// keep serves a transfer's port until ctx ends, and keeps trying a port that is busy.
func (p *ports) keep(ctx context.Context, t *api.Transfer) {
	n, allowed := p.node, p.node.cfg.Visitors
	port := strings.TrimPrefix(t.ListenAddr, ":")
	number, err := strconv.Atoi(port)
	if err != nil || !slices.ContainsFunc(allowed.Ports, func(r PortRange) bool { return int(r.Low) <= number && number <= int(r.High) }) {
		problem := fmt.Sprintf("the node's --transfer-ports lacks port %s", port)
		n.listeners.set(t, 0, "", problem)
		n.warn("ports", "cannot listen", "transfer", t.ID, "error", problem)
		return
	}
	serve := p.serveTCP
	if t.Kind == api.TransferUDP {
		serve = p.serveUDP
	}
	pauses := wait.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for began, said := time.Now(), ""; ctx.Err() == nil; wait.Sleep(ctx, pauses.Next()) {
		if err := serve(ctx, t, net.JoinHostPort(allowed.Host, port)); ctx.Err() == nil && time.Since(began) > portGrace {
			n.listeners.set(t, 0, "", err.Error())
			if err.Error() != said {
				said = err.Error()
				n.log.Warn("cannot listen; trying again", "transfer", t.ID, "error", err)
			}
		}
	}
}

func (p *ports) opened(t *api.Transfer, address net.Addr) {
	p.node.listeners.set(t, 0, address.String(), "")
	p.node.log.Info("listening for a port forward", "transfer", t.ID, "type", t.Kind, "address", address)
}

// flow returns nil if the transfer has just been deleted.
func (p *ports) flow(t *api.Transfer) *flow {
	if f := p.node.flows.get(t.ID); f != nil && f.Index == t.Index {
		return f
	}
	return nil
}

// serveTCP returns why the port is not open.
func (p *ports) serveTCP(ctx context.Context, t *api.Transfer, address string) error {
	config := net.ListenConfig{KeepAlive: -1} // stream.Attach turns keep-alive on later
	config.SetMultipathTCP(false)
	port, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer port.Close()
	defer context.AfterFunc(ctx, func() { port.Close() })()
	p.opened(t, port.Addr())
	n := p.node
	admit := func(conn *net.TCPConn) {
		if !n.cfg.Files.Take(portFiles) {
			n.warn("files", "refused a visitor", "transfer", t.ID, "error", errNoFiles)
			relay.Reset(conn)
			return
		}
		n.metrics.running.Add(1)
		p.streams.Add(1) // a parked stream outlives its goroutine
		go p.visit(t, conn, func(err error) {
			if err != nil {
				n.log.Debug("a visitor's connection failed", "transfer", t.ID, "error", err)
			}
			n.cfg.Files.Give(portFiles)
			n.metrics.running.Add(-1)
			p.streams.Done()
		})
	}
	wait.Accept(ctx, wait.Backoff{Min: acceptPause, Max: acceptPause}, port.(*net.TCPListener).AcceptTCP, admit, func(err error, _ bool) {
		n.warn("accept", "cannot accept a connection", "transfer", t.ID, "error", err)
	})
	return net.ErrClosed
}

// visit relays a visitor's connection, closes it, and then calls done.
func (p *ports) visit(t *api.Transfer, conn *net.TCPConn, done func(error)) {
	n, f := p.node, p.flow(t)
	var out *leg
	err := net.ErrClosed
	if f != nil {
		out, err = n.open(f.ctx, f, tunnel.Open{Source: conn.RemoteAddr().String(), Local: conn.LocalAddr().String()}, nil)
	}
	if err != nil {
		relay.Reset(conn)
		done(err)
		return
	}
	stream.Attach(f.ctx, out.Stream, conn, stream.Meter{In: n.metrics.fromTarget, Out: n.metrics.toTarget}, done)
}

// serveUDP returns why the port is not open.
func (p *ports) serveUDP(ctx context.Context, t *api.Transfer, address string) error {
	n := p.node
	port, err := datagram.Listen(ctx, "udp", address)
	if err != nil {
		return err
	}
	defer port.Close()
	defer context.AfterFunc(ctx, func() { port.Close() })()
	p.opened(t, port.Addr())
	return port.Serve(ctx, datagram.Config{
		Files: n.cfg.Files, Go: p.streams.Go,
		Warn: func(message string) { n.warn("datagrams", message, "transfer", t.ID) },
		Admit: func(source netip.AddrPort) bool { // a refused source must not take a visitor's place
			f := p.flow(t)
			return f != nil && (f.networks.Admit(source.Addr()) || n.admit(f, source) == nil)
		},
		Carry: func(visitor *datagram.Flow) bool { return p.carry(t, visitor) },
	})
}

// carry relays the datagrams of one visitor until their route ends. It reports whether a stream has opened.
func (p *ports) carry(t *api.Transfer, visitor *datagram.Flow) bool {
	n, f := p.node, p.flow(t)
	if f == nil {
		return false
	}
	out, err := n.open(f.ctx, f, tunnel.Open{Source: visitor.Source().String()}, nil)
	if err != nil {
		return false
	}
	n.metrics.running.Add(1)
	defer n.metrics.running.Add(-1)
	if err := stream.JoinPackets(out.route, out.Stream, metered{visitor, n.metrics}); err != nil {
		n.log.Debug("a flow was reset", "transfer", t.ID, "error", err)
	}
	return true
}

// metered counts a visitor's datagrams.
type metered struct {
	*datagram.Flow
	metrics *metrics
}

// Next implements [stream.Queue].
func (m metered) Next() ([]byte, error) {
	b, err := m.Flow.Next()
	m.metrics.toTarget(len(b))
	return b, err
}

func (m metered) Write(b []byte) (int, error) {
	m.metrics.fromTarget(len(b))
	return m.Flow.Write(b)
}
