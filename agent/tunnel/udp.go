package tunnel

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxFlows        = 1024    // of one port; a further visitor replaces the longest silent one
	flowQueue       = 512     // datagrams that wait in one flow
	portQueue       = 8 << 20 // bytes that wait in all flows of a port
	flowIdle        = time.Minute
	udpSocketBuffer = 2 << 20 // a wish, which the kernel caps
	// flowRetry is how long a flow without a stream drops datagrams, so that not every datagram costs an open.
	flowRetry = 100 * time.Millisecond
)

// udpPort gives each visitor's address a stream of its own. It drops the datagrams that it cannot queue.
type udpPort struct {
	*listener
	conn   *net.UDPConn
	opened time.Time
	queued atomic.Int64

	mu    sync.Mutex
	flows map[flowKey]*flow
}

type flowKey struct {
	visitor netip.AddrPort
	local   string // on a wildcard port: the control message that names the address which the visitor used
}

// flow is the datagrams of one visitor.
type flow struct {
	flowKey
	port   *udpPort
	queue  chan []byte
	used   atomic.Int64 // the time of the last datagram in either direction, since port.opened
	check  *time.Ticker
	ctx    context.Context
	cancel context.CancelFunc
}

func (l *listener) serveUDP(network, address string, host netip.Addr) error {
	var config net.ListenConfig
	if host.IsUnspecified() {
		config.Control = reportDestinations
	}
	conn, err := config.ListenPacket(l.ctx, network, address)
	if err != nil {
		return err
	}
	p := &udpPort{listener: l, conn: conn.(*net.UDPConn), opened: time.Now(), flows: map[flowKey]*flow{}}
	p.conn.SetReadBuffer(udpSocketBuffer)
	defer l.hold(conn.LocalAddr(), conn.Close)()
	datagram, control := make([]byte, 1<<16), make([]byte, 64)
	for {
		n, controlled, _, visitor, err := p.conn.ReadMsgUDPAddrPort(datagram, control)
		if err != nil {
			return err
		}
		p.dispatch(flowKey{visitor, string(control[:controlled])}, datagram[:n])
	}
}

func (p *udpPort) dispatch(key flowKey, datagram []byte) {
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

// start needs p.mu. It returns nil if there is no room for another flow.
func (p *udpPort) start(key flowKey) *flow {
	if len(p.flows) >= maxFlows {
		var oldest *flow
		for _, f := range p.flows {
			if oldest == nil || f.used.Load() < oldest.used.Load() {
				oldest = f
			}
		}
		if oldest.silence() < time.Second { // a flood of new addresses must not push out flows that await a reply
			p.client.report.warn("dropping datagrams: the port has too many visitors", "transfer", p.Transfer, "limit", maxFlows)
			return nil
		}
		oldest.cancel()
		delete(p.flows, oldest.flowKey)
	}
	if !p.client.files.Take(1) {
		p.client.report.warn(tooManyStreams)
		return nil
	}
	f := &flow{flowKey: key, port: p, queue: make(chan []byte, flowQueue), check: time.NewTicker(flowIdle / 4)}
	f.ctx, f.cancel = context.WithCancel(p.ctx)
	p.flows[key] = f
	p.client.tasks.Go(func() { p.carry(f) })
	return f
}

func (p *udpPort) carry(f *flow) {
	defer p.forget(f)
	s, in, err := p.open(f.visitor.String(), "", nil)
	if err != nil {
		wait.Sleep(f.ctx, flowRetry)
		return
	}
	// A flow ends with its login. The visitor's next datagram then takes the new route.
	if err := stream.JoinPackets(in.flows, s, f); err != nil {
		p.client.report.log.Debug("a flow was reset", "transfer", p.Transfer, "visitor", f.visitor, "error", err)
	}
}

func (p *udpPort) forget(f *flow) {
	f.cancel()
	f.check.Stop()
	p.client.files.Give(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.flows[f.flowKey] == f {
		delete(p.flows, f.flowKey)
	}
	for len(f.queue) > 0 {
		p.queued.Add(-int64(len(<-f.queue)))
	}
}

func (f *flow) touch() { f.used.Store(int64(time.Since(f.port.opened))) }

func (f *flow) silence() time.Duration {
	return time.Since(f.port.opened) - time.Duration(f.used.Load())
}

// Read copies the result of Next.
func (f *flow) Read(b []byte) (int, error) {
	datagram, err := f.Next()
	return copy(b, datagram), err
}

// Next returns the visitor's next datagram, or io.EOF once the flow is idle or closed.
func (f *flow) Next() ([]byte, error) {
	for {
		select {
		case datagram := <-f.queue:
			f.port.queued.Add(-int64(len(datagram)))
			return datagram, nil
		case <-f.check.C:
			if f.silence() >= flowIdle {
				f.cancel()
			}
		case <-f.ctx.Done():
			return nil, io.EOF
		}
	}
}

// Write sends a datagram to the visitor.
func (f *flow) Write(b []byte) (int, error) {
	f.touch()
	n, _, err := f.port.conn.WriteMsgUDPAddrPort(b, []byte(f.local), f.visitor)
	return n, err
}

// Close ends the flow.
func (f *flow) Close() error {
	f.cancel()
	return nil
}
