package stream

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	// pendingAfter is how long a handler may take before the opener hears that its open has arrived.
	pendingAfter = 100 * time.Millisecond
	// recallMemory is how long a closed connection's connState stays. No open lasts that long.
	recallMemory = 2 * OpenTimeout
)

// Server serves streams. All connections of a Pool must reach the same Server. The zero value is ready for use.
type Server struct {
	states sync.Map // connID -> *connState
}

// connState records which streams of one connection went to a handler. An opener may recall an open over another connection.
// The lock ensures that the stream is either handled or recalled, and never both.
type connState struct {
	mu      sync.Mutex
	taken   uint32 // the last stream that went to a handler
	busy    bool
	retired bool // the connection takes no more streams
}

func (s *connState) take(stream uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.retired {
		s.taken, s.busy = stream, true
	}
	return !s.retired
}

func (s *connState) finish() (more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
	return !s.retired
}

func (s *connState) retire() (idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired = true
	return !s.busy
}

func (s *connState) recall(stream uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken >= stream {
		return false
	}
	s.retired = true
	return true
}

// Serve passes each stream of c to handle, which returns when the stream has ended, is sealed or has parked.
// Serve closes c, unless [Forward] or [Attach] keeps c for such a stream.
// The end of ctx lets a running stream finish. Serve returns nil after that, or when the peer closes c.
func (srv *Server) Serve(ctx context.Context, c *Conn, handle func(s *Stream, header, first []byte)) error {
	if err := c.splitRecords(); err != nil {
		return err
	}
	id, state := connID(nonce()), new(connState)
	srv.states.Store(id, state)
	defer context.AfterFunc(ctx, func() {
		if state.retire() {
			c.Close()
		}
	})()
	err := c.send(kindReady, id[:])
	for err == nil && !c.closed.Load() && !c.detached {
		err = srv.serveNext(c, state, handle)
	}
	if !c.detached {
		c.Close()
	}
	time.AfterFunc(recallMemory, func() { srv.states.Delete(id) })
	if ctx.Err() != nil || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

func (srv *Server) serveNext(c *Conn, state *connState, handle func(s *Stream, header, first []byte)) error {
	c.stream++
	k, payload, err := c.receive()
	switch {
	case err != nil:
		return err
	case k == kindRecall:
		verdict := byte(1)
		if other, ok := srv.states.Load(connID(payload)); ok && !other.(*connState).recall(le.Uint32(payload[idSize:])) {
			verdict = 0
		}
		return c.send(kindVerdict, []byte{verdict})
	case k != kindOpen:
		return c.unexpected(k)
	}
	length, payload := int(le.Uint16(payload)), payload[2:]
	if length > min(MaxHeader, len(payload)) || len(payload)-length > MaxFirst {
		return c.broken(ErrProtocol)
	}
	if !state.take(c.stream) {
		return c.Close()
	}
	s := &Stream{conn: c, mature: make(chan struct{}, 1), owed: true, hadFirst: len(payload) > length}
	slow := time.AfterFunc(pendingAfter, s.pending)
	handle(s, payload[:length:length], payload[length:])
	slow.Stop()
	if c.detached {
		return nil
	}
	s.Fail(errUnanswered)
	s.answering() // a late timer must not write into the next stream
	if !state.finish() {
		return c.Close()
	}
	return nil
}
