package stream

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/relay"
)

// errSealed ends the chunks of one direction at a bridge.
var errSealed = errors.New("the direction is sealed")

// bridge relays between two streams.
type bridge struct {
	duplex
	users atomic.Int32 // Forward, and each sealed direction
	done  func()
}

// Bridge relays between two streams until both directions have ended, and then releases both.
// Half-closes, resets and the boundaries of datagrams pass. The end of ctx resets both streams.
func Bridge(ctx context.Context, a, b *Stream, m Meter) error {
	done := make(chan error, 1)
	Forward(ctx, a, b, m, func(err error) { done <- err })
	return <-done
}

// Forward is Bridge, but calls done with the result. It returns early for a sealed stream, which continues in the
// background. That frees the caller's stack. The meter then counts encrypted bytes.
func Forward(ctx context.Context, a, b *Stream, m Meter, done func(error)) (sealed bool) {
	d := new(bridge)
	d.abort = func() {
		a.conn.Close()
		b.conn.Close()
	}
	unwatch := d.watch(ctx)
	d.done = func() {
		unwatch()
		b.release()
		a.release()
		done(d.err)
	}
	d.users.Add(1)
	defer d.leave()
	var second sync.WaitGroup
	second.Go(func() { d.carry(b, a, m.In) })
	d.carry(a, b, m.Out)
	second.Wait()
	sealed = a.conn.sealedIn || b.conn.sealedIn
	a.conn.detached, b.conn.detached = sealed, sealed
	return sealed
}

func (d *bridge) leave() {
	if d.users.Add(-1) == 0 {
		d.done()
	}
}

// carry relays one direction until its end or its seal.
func (d *bridge) carry(dst, src *Stream, meter func(int)) {
	src.onSeal = func(k kind, payload []byte) error { return passSeal(dst, src, k, payload) }
	err := d.pass(dst, src, meter)
	if src.onSeal = src.dropSeal; err != errSealed {
		d.finish(err)
		return
	}
	src.conn.r, dst.conn.top = nil, nil // both directions together free the TLS sessions
	d.users.Add(1)
	go func() {
		d.finish(d.passSealed(dst.conn.sock, src.conn.sock, meter))
		src.inEnded = true
		d.leave()
	}()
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

// passSealed relays bytes that only the ends can read. A FIN also reports a failure, because an end that has got no
// fin chunk takes the stream as reset.
func (d *bridge) passSealed(dst, src *socket, meter func(int)) error {
	defer dst.tcp.CloseWrite()
	n, err := dst.Conn.Write(src.records.ahead)
	d.count(meter, n)
	if src.records.drop(); err != nil {
		return err
	}
	return relay.Copy(dst.Conn.(relay.Conn), src.Conn.(relay.Conn), func(n int) { d.count(meter, n) })
}

// pass relays the chunks of one direction.
func (d *bridge) pass(dst, src *Stream, meter func(int)) (err error) {
	if !src.arrived() {
		err = dst.accept()
	}
	for err == nil && dst.outEnd == 0 {
		if err = src.next(); err == errSealed {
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
		n := min(src.left, copySize)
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
