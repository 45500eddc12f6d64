package stream

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/relay"
)

// errSealed ends the chunks of one direction at a bridge.
var errSealed = errors.New("the direction is sealed")

// bridge relays between two streams.
type bridge struct {
	duplex
	sealed atomic.Bool
}

// Bridge relays between two streams until both directions have ended, and then releases both.
// Half-closes, resets and the boundaries of datagrams pass. The end of ctx resets both streams.
func Bridge(ctx context.Context, a, b *Stream, m Meter) error {
	done := make(chan error, 1)
	Forward(ctx, a, b, m, func(err error) { done <- err })
	return <-done
}

// Forward is Bridge, but calls done with the result. It returns early for a sealed or parked stream, which continues
// in the background. That frees the caller's stack. The meter counts the encrypted bytes of a sealed stream.
func Forward(ctx context.Context, a, b *Stream, m Meter, done func(error)) (sealed bool) {
	if !a.conn.sealable || !b.conn.sealable { // otherwise the stream parks after its seal
		a.allowParking()
		b.allowParking()
	}
	d := new(bridge)
	d.streams = []*Stream{a, b}
	d.abort = func() {
		a.conn.Close()
		b.conn.Close()
	}
	d.done = func(err error) {
		b.release()
		a.release()
		done(err)
	}
	d.run(ctx, d.direction(a, b, m.Out), d.direction(b, a, m.In))
	return d.sealed.Load()
}

func (d *bridge) direction(dst, src *Stream, meter func(int)) direction {
	src.onSeal = func(k kind, payload []byte) error { return passSeal(dst, src, k, payload) }
	return direction{source: src.conn.sock.Conn, move: func() error {
		if src.conn.sealedIn {
			return d.passSealed(dst, src, meter)
		}
		err := d.pass(dst, src, meter)
		if err != errSilent {
			src.onSeal = src.dropSeal
		}
		if err == errSealed {
			return d.leaveTLS(dst, src, meter)
		}
		return err
	}}
}

// passSeal relays a chunk of a seal. An offer ends at a hop that knows no seals.
func passSeal(dst, src *Stream, k kind, payload []byte) error {
	switch {
	case k == kindOffer && !dst.conn.sealable:
		return nil
	case k == kindOffer:
		payload[0] = 1
	case !dst.conn.sealable:
		return src.conn.unexpected(k)
	}
	return cmp.Or(dst.interject(k, payload), src.dropSeal(k, nil))
}

// dropSeal is the onSeal of a bridge's direction that has ended.
func (s *Stream) dropSeal(k kind, _ []byte) error {
	if k != kindSealed {
		return nil
	}
	s.torn = true
	return errSealed
}

// leaveTLS relays the bytes that have arrived with a seal, and parks the direction.
func (d *bridge) leaveTLS(dst, src *Stream, meter func(int)) error {
	d.sealed.Store(true)
	src.conn.r, src.conn.source, dst.conn.top = nil, nil, nil // both directions together free the TLS sessions
	src.inEnded = true                                        // no chunk follows
	n, err := dst.conn.sock.Conn.Write(src.conn.sock.records.ahead)
	d.count(meter, n)
	src.conn.sock.records.drop()
	return cmp.Or(err, errSilent)
}

// passSealed relays bytes that only the ends can read. It parks regularly, and a busy direction resumes at once.
// A FIN also reports a failure, because an end that has got no fin chunk takes the stream as reset.
func (d *bridge) passSealed(dst, src *Stream, meter func(int)) error {
	to, from := dst.conn.sock, src.conn.sock
	err := parking{after: parkAfter}.await(from, func() error {
		return relay.Copy(to.Conn.(relay.Conn), from.Conn.(relay.Conn), func(n int) { d.count(meter, n) })
	})
	if err != errSilent {
		to.tcp.CloseWrite()
	}
	return err
}

// pass relays the chunks of one direction.
func (d *bridge) pass(dst, src *Stream, meter func(int)) (err error) {
	if !src.arrived() {
		err = dst.accept()
	}
	for err == nil && dst.outEnd == 0 {
		if err = src.next(); err == errSealed || err == errSilent {
			return err
		} else if err != nil {
			return dst.end(nil, err)
		}
		err = d.passChunks(dst, src, meter)
	}
	return err
}

// passChunks relays bytes of the current data chunk. Chunks that have arrived with it share the write.
func (d *bridge) passChunks(dst, src *Stream, meter func(int)) (err error) {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	b := buf[:0]
	if src.conn.Plain() && dst.conn.Plain() && reservePipe(src.left) {
		d.count(meter, src.left)
		return dst.conn.broken(src.spliceTo(dst.conn.sock.tcp, dst.appendHead(b, kindData, src.left)))
	}
	for {
		n := src.portion()
		if b, err = src.take(dst.appendHead(b, kindData, n), n); err != nil {
			return dst.end(b[:len(b)-n-headSize], err)
		}
		d.count(meter, n)
		if !src.arrived() { // at most readAhead bytes have arrived, and the buffer has room for those
			return dst.conn.write(b)
		}
		if err = src.next(); err != nil {
			return dst.end(b, err)
		}
	}
}
