package stream

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

// parksFor lets the streams of the tests in this file park at nearly every wait.
func parksFor(t *testing.T, s *Stream) *Stream {
	if strings.HasPrefix(t.Name(), "TestPark") {
		s.parking.after = 200 * time.Microsecond
	}
	return s
}

func joinFor(t *testing.T, s *Stream, conn *net.TCPConn) {
	if parksFor(t, s).parking.after == 0 {
		Join(t.Context(), s, conn, Meter{})
		return
	}
	done := make(chan error)
	Attach(t.Context(), s, conn, Meter{}, func(error) { close(done) })
	<-done
}

func TestParkingChangesNoResult(t *testing.T) {
	t.Run("half-close", TestReplyAfterHalfClose)
	t.Run("target first", TestTargetSpeaksAndClosesFirst)
	t.Run("abort", TestAbortIsNoCleanEnd)
	t.Run("last answer", TestAnswerBeforeAResetArrivesDuringAnUpload)
	t.Run("next stream", TestNoByteReachesTheNextStream)
	t.Run("seal", TestSealRacesWithDataAndEnds)
	t.Run("sealed abort", TestSealedAbortIsNoCleanEnd)
}

// Attach returns only once both directions have parked.
func TestParkedStreamWakes(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		for _, cause := range []string{"data", "visitor", "target", "context", "connection"} {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			accepted, parked, done := make(chan *net.TCPConn), make(chan *Stream, 2), make(chan error, 2)
			address := listen(t, func(conn *net.TCPConn) { accepted <- conn; <-t.Context().Done() })
			attach := func(ctx context.Context, s *Stream, conn *net.TCPConn) {
				Attach(ctx, parksFor(t, s), conn, Meter{}, func(err error) { done <- err })
				parked <- s
			}
			visitor, near := connect(t, address), <-accepted
			target, far := connect(t, address), <-accepted
			h := newHop(t, plain, func(s *Stream, _, _ []byte) { attach(t.Context(), s, far) })
			attach(ctx, must(h.Open(ctx, nil, nil)), near)
			s, _ := <-parked, <-parked
			c, survivors := &chain{T: t}, []*net.TCPConn{visitor, target}
			switch cause {
			case "data":
				c.finishes(visitor, target, 100<<10)
				c.finishes(target, visitor, 100<<10)
				survivors = nil
			case "visitor":
				relay.Reset(visitor)
				survivors = survivors[1:]
			case "target":
				relay.Reset(target)
				survivors = survivors[:1]
			case "context":
				cancel()
			case "connection":
				s.conn.Close()
			}
			for _, conn := range survivors {
				c.wantReset(conn, "")
			}
			for range 2 {
				if err := <-done; (err == nil) != (cause == "data") {
					t.Errorf("%s: the result is %v", cause, err)
				}
			}
			if !s.conn.closed.Load() {
				t.Errorf("%s: the connection is open, but nobody serves it", cause)
			}
		}
	})
}

func TestParkingKeepsAPartOfAHeader(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		rest := make(chan struct{})
		h := newHop(t, plain, func(s *Stream, _, _ []byte) {
			chunks := append(s.appendHead(nil, kindData, 2), "hi"...)
			s.conn.write(chunks[:headSize+3]) // the accept, and three bytes
			<-rest
			s.end(chunks[headSize+3:], io.EOF)
			s.release()
		})
		s := parksFor(t, must(h.Open(t.Context(), nil, nil)))
		defer s.Close()
		if err := s.next(); err != errSilent {
			t.Errorf("got %v, want silence", err)
		}
		close(rest)
		s.parking = parking{}
		wantAll(t, s, []byte("hi"))
	})
}
