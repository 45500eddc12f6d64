package datagram

import (
	"context"
	"io"
	"net/netip"
	"sync/atomic"
	"time"
)

type flowKey struct {
	visitor netip.AddrPort
	local   string // on a wildcard port: the control message that names the address which the visitor used
}

// Flow is the datagrams of one visitor.
type Flow struct {
	flowKey
	port   *Port
	queue  chan []byte
	used   atomic.Int64 // the time of the last datagram in either direction, since port.opened
	check  *time.Ticker
	ctx    context.Context
	cancel context.CancelFunc
}

// Source returns the visitor's address. An IPv4 address is never mapped to IPv6.
func (f *Flow) Source() netip.AddrPort { return f.source() }

func (k flowKey) source() netip.AddrPort {
	return netip.AddrPortFrom(k.visitor.Addr().Unmap(), k.visitor.Port())
}

func (f *Flow) touch() { f.used.Store(int64(time.Since(f.port.opened))) }

func (f *Flow) silence() time.Duration {
	return time.Since(f.port.opened) - time.Duration(f.used.Load())
}

// Read copies the result of Next.
func (f *Flow) Read(b []byte) (int, error) {
	datagram, err := f.Next()
	return copy(b, datagram), err
}

// Next returns the visitor's next datagram, or io.EOF once the flow is idle or closed.
func (f *Flow) Next() ([]byte, error) {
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
func (f *Flow) Write(b []byte) (int, error) {
	f.touch()
	n, _, err := f.port.conn.WriteMsgUDPAddrPort(b, []byte(f.local), f.visitor)
	return n, err
}

// Close ends the flow.
func (f *Flow) Close() error {
	f.cancel()
	return nil
}
