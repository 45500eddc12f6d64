package link

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const workBufferSize = 32 << 10 // borrowed for the time of one answer

var workBuffers = sync.Pool{New: func() any { return new([workBufferSize]byte) }}

// PassError is a failure to write to the other side, as opposed to a failure to read.
type PassError struct{ Err error }

func (e *PassError) Error() string { return "pass on: " + e.Err.Error() }
func (e *PassError) Unwrap() error { return e.Err }

// Link is a connection with a read buffer. Reading has two steps: Fill brings bytes into the
// buffer, and Skip consumes them. In passing mode, consumed bytes go to the other link, unchanged
// and in as few writes as possible. Otherwise consumed bytes are dropped.
//
//	buf: | done | consumed, not yet passed on | unread | free |
//	     0      mark                          r        w      len
type Link struct {
	Net           net.Conn
	buf           []byte
	mark, r, w    int
	small         []byte // buffer to go back to between commands; nil to have none
	pooled        *[workBufferSize]byte
	to            *Link         // destination in passing mode
	Split         bool          // only part of a packet was passed on
	WriteTimeout  time.Duration // 0: the caller sets the deadline
	ReadAfterPass time.Duration // if not 0, each Pass renews the read deadline, because the other link may have taken long
	ReadBy        time.Time     // deadline set on Net for reading
	WriteBy       time.Time     // the same for writing
	Written       uint64        // bytes written
	queued        []byte
}

// New returns a link that keeps a buffer of idle bytes between commands.
func New(nc net.Conn, idle int) Link {
	small := make([]byte, idle)
	return Link{Net: nc, buf: small, small: small}
}

// Unread returns the buffered bytes that are not yet consumed. They are valid until the next Fill.
func (l *Link) Unread() []byte { return l.buf[l.r:l.w] }

// Discard empties the buffer.
func (l *Link) Discard() { l.mark, l.r, l.w = 0, 0, 0 }

// ReadWithin keeps the read deadline between d and 2d from now. The slack avoids setting a deadline
// for every packet.
func (l *Link) ReadWithin(d time.Duration) error {
	if left := time.Until(l.ReadBy); left < d || left > 2*d {
		l.ReadBy = time.Now().Add(2 * d)
		if err := l.Net.SetReadDeadline(l.ReadBy); err != nil {
			return fmt.Errorf("set read deadline: %w", err)
		}
	}
	return nil
}

// Queue sends whole packets together with the next Write, or else before the next packet is awaited. A write of their own would
// wake the server once more. The link keeps packets.
func (l *Link) Queue(packets []byte) {
	if l.queued != nil {
		packets = append(l.queued, packets...)
	}
	l.queued = packets
}

// Queued returns the number of bytes that wait for the next Write.
func (l *Link) Queued() int { return len(l.queued) }

// Write writes what is queued, and b.
func (l *Link) Write(b []byte) error {
	if l.queued != nil && len(b) > workBufferSize { // not worth a copy
		if err := l.Write(nil); err != nil {
			return err
		}
	}
	if l.queued != nil {
		b, l.queued = append(l.queued, b...), nil
	}
	if l.WriteTimeout > 0 {
		if left := time.Until(l.WriteBy); left < l.WriteTimeout || left > 2*l.WriteTimeout {
			l.WriteBy = time.Now().Add(2 * l.WriteTimeout)
			if err := l.Net.SetWriteDeadline(l.WriteBy); err != nil {
				return fmt.Errorf("set write deadline: %w", err)
			}
		}
	}
	n, err := l.Net.Write(b)
	l.Written += uint64(n)
	return err
}

// PassTo starts passing mode. Nil ends it.
func (l *Link) PassTo(to *Link) { l.to, l.mark = to, l.r }

// Pass writes the consumed bytes to the other link, or drops them if there is none.
func (l *Link) Pass() error {
	if l.to != nil && l.r > l.mark {
		if err := l.to.Write(l.buf[l.mark:l.r]); err != nil {
			return &PassError{err}
		}
		if l.ReadAfterPass > 0 {
			l.mark = l.r
			return l.ReadWithin(l.ReadAfterPass)
		}
	}
	l.mark = l.r
	return nil
}

// Fill makes at least n unread bytes available as buf[r:w].
func (l *Link) Fill(n int) error {
	if l.w-l.r >= n {
		return nil
	}
	return l.fillSlow(n)
}

func (l *Link) fillSlow(n int) error {
	if l.queued != nil {
		if err := l.Write(nil); err != nil {
			return err
		}
	}
	if err := l.Pass(); err != nil { // also keeps the other side busy while this read blocks
		return err
	}
	if len(l.buf)-l.r < n || l.r == l.w {
		l.room(n)
	}
	for l.w-l.r < n {
		m, err := l.Net.Read(l.buf[l.w:])
		l.w += m
		if err != nil && l.w-l.r < n {
			if errors.Is(err, io.EOF) && l.w > l.r {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}

// room moves the unread bytes to the front of a buffer that holds n.
func (l *Link) room(n int) {
	old := l.buf[l.r:l.w]
	switch {
	case n <= len(l.buf):
		copy(l.buf, old)
	case n <= workBufferSize:
		p := workBuffers.Get().(*[workBufferSize]byte)
		copy(p[:], old)
		l.Drop()
		l.buf, l.pooled = p[:], p
	default:
		size := max(n, min(2*len(l.buf), 2*n))
		buf := make([]byte, size)
		copy(buf, old)
		l.Drop()
		l.buf = buf
	}
	l.mark, l.r, l.w = 0, 0, len(old)
}

// Drop gives a borrowed buffer back.
func (l *Link) Drop() {
	if l.pooled != nil {
		workBuffers.Put(l.pooled)
		l.pooled = nil
	}
	l.buf = nil
}

// Settle ends a command, and returns to the small buffer if the unread bytes fit. All consumed
// bytes must have been passed on.
func (l *Link) Settle() {
	unread := l.buf[l.r:l.w]
	if len(l.buf) > len(l.small) && len(unread) <= len(l.small) {
		n := copy(l.small, unread)
		l.Drop()
		l.buf, l.r, l.w = l.small, 0, n
	}
	l.mark = l.r
}

// Skip consumes n bytes, which need not be in the buffer.
func (l *Link) Skip(n int) error {
	if have := l.w - l.r; n > have {
		return l.skipSlow(n)
	}
	l.r += n
	return nil
}

func (l *Link) skipSlow(n int) error {
	for {
		have := l.w - l.r
		if n <= have {
			l.r += n
			l.Split = false
			return nil
		}
		l.r, n = l.w, n-have
		l.Split = true
		if err := l.Pass(); err != nil {
			return err
		}
		if len(l.buf) < workBufferSize {
			l.room(workBufferSize)
		}
		l.mark, l.r, l.w = 0, 0, 0
		m, err := l.Net.Read(l.buf)
		l.w = m
		if err != nil && m == 0 {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
}

// Head is a physical packet at buf[r:] that is not yet consumed.
type Head struct {
	Size int // of the payload
	Seq  byte
	Data []byte // start of the payload; valid until the next Fill
}

// Peek reads the header of the next packet and up to want bytes of its payload.
func (l *Link) Peek(want int) (Head, error) {
	if err := l.Fill(packet.HeaderSize); err != nil {
		return Head{}, err
	}
	b := l.buf[l.r:]
	size := int(b[0]) | int(b[1])<<8 | int(b[2])<<16
	n := min(size, want)
	if err := l.Fill(packet.HeaderSize + n); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return Head{}, err
	}
	b = l.buf[l.r:]
	return Head{Size: size, Seq: b[3], Data: b[packet.HeaderSize : packet.HeaderSize+n]}, nil
}

// Shorten replaces the payload of h by one of at most the same size. All of h must be in the buffer.
func (l *Link) Shorten(h Head, payload []byte) Head {
	end := l.r + packet.HeaderSize + h.Size
	p := packet.AppendPacket(l.buf[l.r:l.r], h.Seq, payload)
	copy(l.buf[l.r+len(p):], l.buf[end:l.w])
	l.w -= h.Size - len(payload)
	return Head{Size: len(payload), Seq: h.Seq, Data: p[packet.HeaderSize:]}
}

// SkipPacket consumes the packet h and its continuations. It returns the last sequence id.
func (l *Link) SkipPacket(h Head) (seq byte, err error) {
	for {
		if err := l.Skip(packet.HeaderSize + h.Size); err != nil {
			return h.Seq, err
		}
		if h.Size < packet.MaxPayload {
			return h.Seq, nil
		}
		l.Split = true
		next, err := l.Peek(0)
		if err != nil {
			return h.Seq, err
		}
		l.Split = false
		h = next
	}
}

// ReadPayload consumes one whole payload of at most limit bytes and returns a copy.
func (l *Link) ReadPayload(limit int) (payload []byte, seq byte, err error) {
	for {
		h, err := l.Peek(0)
		if err != nil {
			return nil, 0, err
		}
		if len(payload)+h.Size > limit {
			return nil, h.Seq, fmt.Errorf("%w: longer than %d bytes", packet.ErrMalformed, limit)
		}
		if h, err = l.Peek(h.Size); err != nil {
			return nil, h.Seq, err
		}
		payload = append(payload, h.Data...)
		if err := l.Skip(packet.HeaderSize + h.Size); err != nil {
			return nil, h.Seq, err
		}
		if h.Size < packet.MaxPayload {
			return payload, h.Seq, nil
		}
	}
}

// Close closes the connection and gives the buffer back.
func (l *Link) Close() {
	_ = l.Net.Close() // a failed close has no remedy
	l.Drop()
	l.mark, l.r, l.w = 0, 0, 0
}

// Quit sends COM_QUIT, so that the server counts no aborted connection. The caller closes the connection.
func (l *Link) Quit() {
	l.WriteTimeout = 0
	_ = l.Net.SetWriteDeadline(time.Now().Add(time.Second))
	_ = l.Write([]byte{1, 0, 0, 0, packet.ComQuit}) // it is closed in any case
}
