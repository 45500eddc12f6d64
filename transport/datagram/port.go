package datagram

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wait"
)

// SocketBuffer is the size of a UDP socket's receive buffer, in bytes. It is a wish, which the kernel caps.
const SocketBuffer = 2 << 20

const (
	maxFlows  = 1024    // of one port; a further visitor replaces the longest silent one
	flowQueue = 512     // datagrams that wait in one flow
	portQueue = 8 << 20 // bytes that wait in all flows of a port
	flowIdle  = time.Minute
	// flowRetry is how long a flow without a stream drops datagrams, so that not every datagram costs an open.
	flowRetry = 100 * time.Millisecond
)

// Config connects a [Port] to its owner.
type Config struct {
	// Carry relays a new flow until it ends, and reports whether it had a stream. The visitor's next datagram starts a new flow.
	Carry func(*Flow) bool
	Admit func(netip.AddrPort) bool // is asked before a source gets a flow; nil admits all
	Go    func(func())              // starts the goroutine of a flow
	Files *relay.Files              // each flow takes one
	Warn  func(message string)      // is called for each datagram that gets no flow, with a constant text
}

// Port is an open UDP port.
type Port struct {
	conn   *net.UDPConn
	cfg    Config
	ctx    context.Context
	opened time.Time
	queued atomic.Int64

	mu    sync.Mutex
	flows map[flowKey]*Flow
}

// Listen opens a port.
func Listen(ctx context.Context, network, address string) (*Port, error) {
	var config net.ListenConfig
	if host, _, _ := net.SplitHostPort(address); host == "" || net.ParseIP(host).IsUnspecified() {
		config.Control = reportDestinations
	}
	conn, err := config.ListenPacket(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p := &Port{conn: conn.(*net.UDPConn), opened: time.Now(), flows: map[flowKey]*Flow{}}
	p.conn.SetReadBuffer(SocketBuffer)
	return p, nil
}

// Addr returns the port's address.
func (p *Port) Addr() net.Addr { return p.conn.LocalAddr() }

// Close ends Serve.
func (p *Port) Close() error { return p.conn.Close() }

// Serve reads datagrams until the port fails or is closed. The end of ctx ends the flows. Call Serve once.
func (p *Port) Serve(ctx context.Context, cfg Config) error {
	p.ctx, p.cfg = ctx, cfg
	datagram, control := make([]byte, 1<<16), make([]byte, 64)
	for {
		n, controlled, _, visitor, err := p.conn.ReadMsgUDPAddrPort(datagram, control)
		if err != nil {
			return err
		}
		p.dispatch(flowKey{visitor, string(control[:controlled])}, datagram[:n])
	}
}

func (p *Port) dispatch(key flowKey, datagram []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.flows[key]
	if f == nil || f.ctx.Err() != nil {
		if f = p.start(key); f == nil {
			return
		}
	}
	f.touch()
	if len(f.queue) < flowQueue && p.queued.Load() < portQueue {
		p.queued.Add(int64(len(datagram)))
		f.queue <- bytes.Clone(datagram)
	}
}

// start needs p.mu. It returns nil if the source is refused, or there is no room for another flow.
func (p *Port) start(key flowKey) *Flow {
	if p.cfg.Admit != nil && !p.cfg.Admit(key.source()) {
		return nil
	}
	if len(p.flows) >= maxFlows {
		var oldest *Flow
		for _, f := range p.flows {
			if oldest == nil || f.used.Load() < oldest.used.Load() {
				oldest = f
			}
		}
		if oldest.silence() < time.Second { // a flood of new addresses must not push out flows that await a reply
			p.cfg.Warn("dropping datagrams: the port has too many visitors")
			return nil
		}
		oldest.cancel()
		delete(p.flows, oldest.flowKey)
	}
	if !p.cfg.Files.Take(1) {
		p.cfg.Warn("dropping datagrams: too many connections are open; raise the limit of open files")
		return nil
	}
	f := &Flow{flowKey: key, port: p, queue: make(chan []byte, flowQueue), check: time.NewTicker(flowIdle / 4)}
	f.ctx, f.cancel = context.WithCancel(p.ctx)
	p.flows[key] = f
	p.cfg.Go(func() { p.carry(f) })
	return f
}

func (p *Port) carry(f *Flow) {
	defer p.forget(f)
	if !p.cfg.Carry(f) {
		wait.Sleep(f.ctx, flowRetry)
	}
}

func (p *Port) forget(f *Flow) {
	f.cancel()
	f.check.Stop()
	p.cfg.Files.Give(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.flows[f.flowKey] == f {
		delete(p.flows, f.flowKey)
	}
	for len(f.queue) > 0 {
		p.queued.Add(-int64(len(<-f.queue)))
	}
}
