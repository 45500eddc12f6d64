package stream

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// resetGrace is how long an aborted stream may take to end in order. After that its connection is closed.
const resetGrace = time.Second

// Stream is one stream on a Conn. Its owner passes it to Join, Attach, JoinPackets, Bridge, Forward or Fail, exactly once.
// An opener may instead use Read, Write and Close, which may run concurrently.
type Stream struct {
	conn     *Conn
	pool     *Pool     // nil at the serving end
	opened   time.Time // at the opening end
	released bool
	parking  parking
	mature   chan struct{} // at the serving end: the stream is worth a seal
	offered  atomic.Bool   // at the opening end

	// The reader's state.
	left    int // unread bytes of the current data chunk
	inEnded bool
	torn    bool                               // the next chunk is unreadable: a splice has failed, or a bridge has met a seal
	onSeal  func(k kind, payload []byte) error // takes the chunks of a seal; nil declines an offer
	seal    *seal                              // at an end, from the first chunk of a seal

	// The writer's state.
	outEnd   kind // the chunk that ended this direction
	hadFirst bool // the open carried data, so a reply may soon travel with the accept

	mu   sync.Mutex // orders the pending chunk before the answer
	owed bool       // the open has no answer yet; only the writer changes this

	writing sync.Mutex // guards the writer's state at an end, where a seal writes too

	// For Read and Close.
	reading sync.Mutex
	readErr error
	closing sync.Once
}

// next moves to the next data chunk, unless the current one has bytes left. It returns io.EOF for a fin.
func (s *Stream) next() error {
	if s.left > 0 {
		return nil
	}
	k, length, err := s.readHead()
	for err == nil && k >= kindOffer {
		if err = s.readSeal(k, length); err == nil {
			k, length, err = s.readHead()
		}
	}
	switch {
	case err != nil:
		return err
	case k == kindData:
		s.left = length
		return nil
	case k == kindFin:
		s.inEnded = true
		return io.EOF
	case k == kindReset:
		reason := make([]byte, length)
		if err := s.conn.readFull(reason); err != nil {
			return err
		}
		s.inEnded = true
		return fmt.Errorf("%w: %s", ErrReset, printable(reason))
	}
	return s.conn.unexpected(k)
}

// readSeal reads a chunk of a seal. A sealed chunk must end its TLS record, and is the last of these chunks.
func (s *Stream) readSeal(k kind, length int) error {
	c, payload := s.conn, make([]byte, length)
	switch err := c.readFull(payload); {
	case err != nil:
		return err
	case !c.sealable || c.sealedIn || k == kindSealed && c.r.Buffered() > 0 || k != kindOffer && s.onSeal == nil:
		return c.unexpected(k)
	case s.onSeal == nil:
		return nil
	}
	c.sealedIn = k == kindSealed
	return s.onSeal(k, payload)
}

// portion is how much of the current data chunk the next write copies. On a slow line, the bytes must not wait for
// the whole chunk. A datagram stays whole.
func (s *Stream) portion() int {
	return min(s.left, copySize, max(maxDatagram, len(s.conn.sock.records.ahead)))
}

// take appends n bytes of the current data chunk to b, which has the capacity.
func (s *Stream) take(b []byte, n int) ([]byte, error) {
	s.left -= n
	return b[:len(b)+n], s.conn.readFull(b[len(b) : len(b)+n])
}

// arrived reports whether the next chunk can be read whole without waiting. The chunks of a seal do not count.
func (s *Stream) arrived() bool {
	b, _ := s.conn.r.Peek(s.conn.r.Buffered())
	return s.left == 0 && len(b) >= headSize && kind(b[0]) < kindOffer && len(b)-headSize >= int(le.Uint32(b)>>8)
}

// pending tells the opener that the connection is alive, unless the open has its answer.
func (s *Stream) pending() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owed {
		_ = s.conn.send(kindPending) // a failure closes the connection, which the handler notices
	}
}

// answering reports whether the open still needs an answer. The caller must then send that answer.
func (s *Stream) answering() bool {
	if !s.owed {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owed = false
	return true
}

// appendHead appends a chunk's header. The accept goes first if the open has no answer yet.
func (s *Stream) appendHead(b []byte, k kind, length int) []byte {
	if s.answering() {
		b = s.conn.appendHead(b, kindAccept, 0)
	}
	return s.conn.appendHead(b, k, length)
}

func (s *Stream) accept() error {
	if s.answering() {
		return s.conn.send(kindAccept)
	}
	return nil
}

// sendData sends the bytes after the headroom of b as one chunk.
func (s *Stream) sendData(b []byte) error {
	length := len(b) - headroom
	if !s.owed {
		b = b[headSize:]
	}
	s.appendHead(b[:0], kindData, length)
	return s.conn.write(b)
}

// end sends the chunks in b, and then a fin if cause is io.EOF. For any other cause it sends a reset and returns the cause.
func (s *Stream) end(b []byte, cause error) error {
	if cause == io.EOF {
		s.outEnd = kindFin
		return s.conn.write(s.appendHead(b, kindFin, 0))
	}
	s.outEnd = kindReset
	reason := reasonOf(cause)
	_ = s.conn.write(append(s.appendHead(b, kindReset, len(reason)), reason...)) // a closed connection is a reset too
	return cause
}

// Fail ends a stream that is not joined. In a handler, an error that matches ErrNotOpened becomes the opener's Refusal.
// Such an error without a code of its own has the code Moved. Every other error resets the stream.
func (s *Stream) Fail(err error) {
	if s.released {
		return
	}
	timeout := time.AfterFunc(resetGrace, s.conn.abort)
	if errors.Is(err, ErrNotOpened) && s.answering() {
		refusal := &Refusal{Code: Moved}
		errors.As(err, &refusal)
		s.outEnd = kindRefuse
		s.inEnded = s.conn.send(kindRefuse, []byte{byte(refusal.Code)}, reasonOf(err)) == nil
	} else {
		s.end(nil, fmt.Errorf("%w", err)) // wrapped, because io.EOF would mean a fin
	}
	if !timeout.Stop() {
		s.conn.Close()
	}
	s.release()
}

// release frees the connection for the next stream if both directions end in order. Otherwise it closes the connection.
func (s *Stream) release() {
	s.released, s.parking = true, parking{}
	if s.outEnd == kindReset && !s.inEnded {
		s.discard()
	}
	if s.seal != nil {
		s.seal.stop()
	}
	if s.outEnd == 0 || !s.inEnded || s.conn.sealedIn || s.conn.sealedOut || s.conn.detached {
		s.conn.Close()
	}
	if s.pool == nil {
		return
	}
	if time.Since(s.opened) >= matureAfter { // the server may have parked, and then closes its end
		s.conn.Close()
	}
	s.pool.free(s.conn)
}

// discard drops what the peer sent before it saw the reset.
func (s *Stream) discard() {
	s.conn.sock.SetReadDeadline(time.Now().Add(resetGrace))
	defer s.conn.sock.SetReadDeadline(time.Time{})
	for !s.torn && !s.conn.closed.Load() && s.next() == nil {
		if _, err := s.conn.r.Discard(s.left); err != nil {
			return
		}
		s.left = 0
	}
	if s.torn {
		_, _ = io.Copy(io.Discard, s.conn.sock) // until the deadline, because an early close could overtake the last chunks
	}
}
