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
	// recallMemory is how long a closed connection's ledger stays. No open lasts that long.
	recallMemory = 2 * OpenTimeout
)

// Server serves streams. All connections of a Pool must reach the same Server. The zero value is ready for use.
type Server struct {
	ledgers sync.Map // connID -> *ledger
}

// ledger decides between an open and its recall on one connection.
type ledger struct {
	mu      sync.Mutex
	taken   uint32 // the last stream that went to a handler
	busy    bool
	retired bool // the connection takes no more streams
}

func (l *ledger) take(stream uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.retired {
		l.taken, l.busy = stream, true
	}
	return !l.retired
}

func (l *ledger) finish() (more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy = false
	return !l.retired
}

func (l *ledger) retire() (idle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retired = true
	return !l.busy
}

func (l *ledger) recall(stream uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken >= stream {
		return false
	}
	l.retired = true
	return true
}

// Serve passes each stream of c to handle, which returns when the stream has ended, is sealed or has parked.
// Serve closes c, unless [Forward] or [Attach] keeps c for such a stream.
// The end of ctx lets a running stream finish. Serve returns nil after that, or when the peer closes c.
func (srv *Server) Serve(ctx context.Context, c *Conn, handle func(s *Stream, header, first []byte)) error {
	if err := c.splitRecords(); err != nil {
		return err
	}
	id, book := connID(nonce()), new(ledger)
	srv.ledgers.Store(id, book)
	defer context.AfterFunc(ctx, func() {
		if book.retire() {
			c.Close()
		}
	})()
	err := c.send(kindReady, id[:])
	for err == nil && !c.closed.Load() && !c.detached {
		err = srv.serveNext(c, book, handle)
	}
	if !c.detached {
		c.Close()
	}
	time.AfterFunc(recallMemory, func() { srv.ledgers.Delete(id) })
	if ctx.Err() != nil || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

func (srv *Server) serveNext(c *Conn, book *ledger, handle func(s *Stream, header, first []byte)) error {
	c.stream++
	k, payload, err := c.receive()
	switch {
	case err != nil:
		return err
	case k == kindRecall:
		verdict := byte(1)
		if other, ok := srv.ledgers.Load(connID(payload)); ok && !other.(*ledger).recall(le.Uint32(payload[idSize:])) {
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
	if !book.take(c.stream) {
		return c.Close()
	}
	s := &Stream{conn: c, mature: make(chan struct{}, 1), owed: true, hadFirst: len(payload) > length}
	slow := time.AfterFunc(pendingAfter, s.pending)
	handle(s, payload[:length:length], payload[length:])
	if slow.Stop(); c.detached {
		return nil
	}
	s.Fail(errUnanswered)
	s.answering() // a late timer must not write into the next stream
	if !book.finish() {
		return c.Close()
	}
	return nil
}
