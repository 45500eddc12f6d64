package stream

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

// matureAfter is the age at which a stream gets keep-alive and a seal. Short streams pay for neither.
const matureAfter = 15 * time.Second

// joint relays between a stream and a socket.
type joint struct {
	duplex
	s       *Stream
	tcp     *net.TCPConn
	direct  net.Conn // tcp, for writes and for a close that wakes a parked direction
	meter   Meter
	writing atomic.Bool  // a write to tcp is running or has failed
	young   atomic.Int64 // bytes until the stream is mature, in both directions
	mature  *time.Timer
}

// Join relays between s and conn until both directions have ended, and then releases s and closes conn.
// A half-close passes in either direction. An error or the end of ctx resets both sides.
func Join(ctx context.Context, s *Stream, conn *net.TCPConn, m Meter) (result error) {
	join(ctx, s, conn, m, func(err error) { result = err })
	return result
}

// Attach is Join, but calls done with the result. It returns early for a parked stream, which continues in the
// background. That frees the caller's stack. The caller must not close conn before done.
func Attach(ctx context.Context, s *Stream, conn *net.TCPConn, m Meter, done func(error)) {
	s.allowParking()
	join(ctx, s, conn, m, done)
}

func join(ctx context.Context, s *Stream, conn *net.TCPConn, m Meter, done func(error)) {
	relay.Unfinished(conn)
	j := &joint{s: s, tcp: conn, direct: relay.Direct(conn), meter: m}
	j.young.Store(sealFrom)
	if s.pool != nil {
		j.young.Store(offerFrom)
	}
	s.onSeal = s.takeSeal
	j.mature = time.AfterFunc(matureAfter, func() {
		conn.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true})
		s.wantSeal()
	})
	j.streams = []*Stream{s}
	j.abort = func() {
		s.conn.Close()
		relay.Reset(j.direct)
	}
	j.done = func(err error) {
		j.mature.Stop()
		if err != nil {
			relay.Reset(conn)
		} else {
			err = conn.Close()
		}
		s.release()
		done(err)
	}
	j.run(ctx, direction{j.toStream, j.direct}, direction{j.toSocket, s.conn.sock.Conn})
}

// count also lets a bulk stream mature early.
func (j *joint) count(meter func(int), n int) {
	j.duplex.count(meter, n)
	if left := j.young.Add(-int64(n)); left <= 0 && left > -int64(n) && j.mature.Stop() {
		j.mature.Reset(0)
	}
}

func (j *joint) toStream() error {
	cause := j.fromSocket()
	if cause == errSilent {
		return cause
	}
	j.s.writing.Lock()
	defer j.s.writing.Unlock()
	return j.s.end(nil, cause)
}

// fromSocket returns io.EOF after the socket's FIN.
func (j *joint) fromSocket() error {
	in, err := newIntake(j.tcp, copySize)
	if err == nil && j.s.hadFirst {
		j.s.hadFirst = false
		_, err = j.forward(in.readSoon(j.tcp))
	}
	if err == nil {
		j.s.writing.Lock()
		err = j.s.accept()
		j.s.writing.Unlock()
	}
	for n := 0; err == nil; {
		if n >= spliceFrom && j.s.conn.Plain() {
			n, err = j.spliceUnread()
		} else {
			n, err = j.forward(j.read(in))
		}
	}
	// The kernel reports a reset only once. If a write got that report, the read sees a mere end of input.
	// The second look at writing rules out a connection that has ended cleanly in between.
	if err == io.EOF && j.writing.Load() && !connected(j.tcp) && j.writing.Load() {
		return syscall.ECONNRESET
	}
	return err
}

func (j *joint) read(in *intake) (buf *buffer, n int, err error) {
	err = j.s.parking.await(j.tcp, func() error {
		buf, n, err = in.read()
		return err
	})
	return buf, n, err
}

// forward sends the result of a read.
func (j *joint) forward(buf *buffer, n int, err error) (int, error) {
	if buf == nil {
		return 0, err
	}
	defer buffers.Put(buf)
	j.count(j.meter.Out, n)
	j.s.writing.Lock()
	defer j.s.writing.Unlock()
	return n, j.s.sendData(buf[:headroom+n])
}

// spliceUnread sends the bytes that wait in the socket as one chunk, if they are worth a splice.
func (j *joint) spliceUnread() (int, error) {
	n := min(unread(j.tcp), maxData)
	if !reservePipe(n) {
		return 0, nil
	}
	j.count(j.meter.Out, n)
	return n, j.s.conn.broken(splice(j.s.conn.sock.tcp, j.s.appendHead(nil, kindData, n), j.tcp, n))
}

func (j *joint) toSocket() error {
	for {
		err := j.s.next()
		if err == io.EOF {
			relay.Finished(j.tcp)
			return j.tcp.CloseWrite()
		}
		if err == nil {
			err = j.deliver()
		}
		if err == nil {
			continue
		}
		// If only the socket has failed, its last bytes may still be readable.
		if err != errSilent && (j.s.inEnded || j.s.conn.closed.Load()) {
			j.fail(err)
			relay.Reset(j.direct)
		}
		return err
	}
}

// deliver writes bytes of the current data chunk to the socket.
func (j *joint) deliver() (err error) {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	j.writing.Store(true)
	n := j.s.left
	if j.s.conn.Plain() && reservePipe(n) {
		err = j.s.spliceTo(j.tcp, buf[:0])
	} else {
		n = j.s.portion()
		if _, err = j.s.take(buf[:0], n); err == nil {
			_, err = j.direct.Write(buf[:n])
		}
	}
	if err == nil {
		j.writing.Store(false)
		j.count(j.meter.In, n)
	}
	return err
}
