//go:build linux && !portable

package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// ErrNotConnected means that [Forward] has not reached its target. The error also matches its cause.
var ErrNotConnected = errors.New("cannot connect")

// Target says where [Forward] connects.
type Target struct {
	Address  string                     // as for Dial
	Check    func(netip.AddrPort) error // as for Dial
	Lane     *Lane                      // shared by the relays of one service
	Preamble []byte                     // at most 1 KiB that precede the client's bytes, such as a PROXY header
	Eager    bool                       // the client's first bytes have arrived; see DialTCP
	Reached  func()                     // called once the target is connected; may be nil, and must not block
}

// Forward connects to a target in the background, and then relays like [Start].
// Forward never blocks. It closes the client without a reset after ErrNotConnected. done must not block if its error is nil.
func Forward(ctx context.Context, client Bare, t Target, o Options, done func(error)) {
	p, eager := newPair(o, done), t.Eager || len(t.Preamble) > 0
	p.client.fd, p.dialing, p.target.lateAcks = client.fd, &t, eager
	to, err := netip.ParseAddrPort(t.Address)
	if err == nil && to.Addr() == bare(to.Addr()) {
		switch err = t.Check(to); {
		case err != nil:
			p.startUnless(ctx, err)
		case t.Lane.slow():
			go func() {
				var err error
				p.target.fd, err = t.Lane.connectInTurn(ctx, to, eager)
				p.startUnless(ctx, err)
			}()
		default:
			p.target.fd, err = t.Lane.connect(to, eager)
			p.startUnless(ctx, err)
		}
		return
	}
	go func() { // package net knows names and zones
		c, err := DialTCP(ctx, t.Address, t.Check, eager)
		if err == nil {
			err = p.target.adopt(c)
		}
		p.startUnless(ctx, err)
	}()
}

func (p *pair) startUnless(ctx context.Context, dialErr error) {
	switch {
	case dialErr == nil:
		p.start(ctx)
	case ctx.Err() != nil: // the target is not at fault
		p.client.fd.reset()
		go p.done(context.Cause(ctx))
	default:
		p.client.fd.close()
		go p.done(fmt.Errorf("%w: %w", ErrNotConnected, dialErr))
	}
}

// dialed takes the target's first event, which ends its handshake. It needs mu.
func (p *pair) dialed(failed bool) {
	if failed {
		code, _ := unix.GetsockoptInt(int(p.target.fd), unix.SOL_SOCKET, unix.SO_ERROR) // an open socket has this option
		if err := unix.Errno(code); err != unix.ECONNRESET && err != unix.EPIPE {
			p.unreached(os.NewSyscallError("connect", err))
			return
		}
		p.target.afterWrite(unix.Errno(code)) // the target may have said why it left, such as "too many connections"
	}
	t := p.dialing
	p.dialing = nil
	p.moved()
	if t.Reached != nil {
		t.Reached()
	}
	if len(t.Preamble) == 0 {
		return
	}
	if n, err := send(uintptr(p.target.fd), t.Preamble, 0); n < len(t.Preamble) { // an empty send buffer has room
		p.target.afterWrite(err)
		p.ended(&p.up, errors.Join(io.ErrShortWrite, err))
	}
}

// unreached needs mu.
func (p *pair) unreached(cause error) {
	p.err = fmt.Errorf("%w: %w", ErrNotConnected, cause)
	p.client.fd.finished()
	p.release()
}
