package stream

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestFailKeepsItsCertainty(t *testing.T) {
	h := twoHops(t.Context(), t, false, func(s *Stream, header, _ []byte) {
		s.Fail(map[string]error{"refuse": &Refusal{Forbidden, "no\x1b"}, "unknown": io.EOF}[string(header)])
	})
	_, err := h.Open(t.Context(), []byte("refuse"), []byte("x"))
	if r, ok := errors.AsType[*Refusal](err); !ok || *r != (Refusal{Forbidden, "no?"}) || !errors.Is(err, ErrNotOpened) {
		t.Errorf("a refusal became %#v", err)
	}
	s := must(h.Open(t.Context(), []byte("unknown"), nil))
	defer s.Close()
	if _, err := io.ReadAll(s); !errors.Is(err, ErrReset) {
		t.Errorf("a failure became %v", err)
	}
}

func TestConnectionIsReused(t *testing.T) {
	h := newHop(t, false, joinTo(t, echo))
	for range 20 {
		wantEcho(t, h.Pool, "whole")
		s := must(h.Open(t.Context(), nil, nil))
		s.Write([]byte("abandoned"))
		var reader sync.WaitGroup
		reader.Go(func() { io.ReadAll(s) })
		s.Close()
		reader.Wait()
	}
	if n := h.dialled.Load(); n > 5 { // one, unless this machine stalls
		t.Errorf("40 streams took %d connections", n)
	}
}

func TestConnectionOfAMatureStreamIsNotReused(t *testing.T) {
	h := newHop(t, true, joinTo(t, echo))
	s := must(h.Open(t.Context(), nil, nil))
	s.opened = s.opened.Add(-matureAfter)
	s.CloseWrite()
	must(io.ReadAll(s))
	s.Close()
	if !s.conn.closed.Load() {
		t.Error("the pool keeps a connection that a parked server would close")
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// faultyHop returns a hop with one idle connection. The next open on that connection goes to fault, and no answer returns.
// taken receives the first data of each later stream that the server takes.
func faultyHop(t *testing.T, fault func(open []byte, opener, server *net.TCPConn)) (h *hop, taken chan string, over chan struct{}) {
	taken, over = make(chan string, 8), make(chan struct{})
	join := joinTo(t, echo)
	h = newHop(t, true, func(s *Stream, header, first []byte) { taken <- string(first); join(s, header, first) })
	direct := h.address
	var struck atomic.Bool
	h.address = listen(t, func(opener *net.TCPConn) {
		server := connect(t, direct)
		var dead atomic.Bool
		go io.Copy(writerFunc(func(b []byte) (int, error) {
			if !strings.HasSuffix(string(b), "once") || struck.Swap(true) {
				return server.Write(b)
			}
			dead.Store(true)
			fault(b, opener, server)
			return 0, io.EOF
		}), opener)
		io.Copy(writerFunc(func(b []byte) (int, error) {
			if dead.Load() {
				return 0, io.EOF
			}
			return opener.Write(b)
		}), server)
		if dead.Load() {
			close(over)
		}
	})
	wantEcho(t, h.Pool, "warm")
	<-taken
	return h, taken, over
}

func TestLostOpenIsRepeatedOnce(t *testing.T) {
	for _, silent := range []bool{true, false} {
		late := make(chan struct{})
		h, taken, over := faultyHop(t, func(open []byte, opener, server *net.TCPConn) {
			if !silent {
				opener.Close()
			}
			<-late
			server.Write(open)
		})
		wantEcho(t, h.Pool, "once")
		close(late)
		<-over
		if len(taken) != 1 {
			t.Errorf("silent=%t: the server took the stream %d times", silent, len(taken))
		}
	}
}

func TestDeliveredOpenIsNotRepeated(t *testing.T) {
	h, taken, _ := faultyHop(t, func(open []byte, _, server *net.TCPConn) { server.Write(open) })
	s, err := h.Open(t.Context(), nil, []byte("once"))
	if err == nil { // on a stalled machine, the recall overtakes the open
		s.Close()
	}
	if errors.Is(err, ErrNotOpened) || len(taken) != 1 {
		t.Errorf("the server took the stream %d times; Open returned %v", len(taken), err)
	}
}

// The opener is done with a stream while the server still holds its data.
func TestSlowTailDelaysNoStream(t *testing.T) {
	t.Parallel()
	data, resume, done, join := random(10_000), make(chan struct{}), make(chan struct{}), joinTo(t, echo)
	h := newHop(t, false, func(s *Stream, header, first []byte) {
		if len(header) == 0 {
			join(s, header, first)
			return
		}
		defer close(done)
		defer s.Close()
		s.CloseWrite()
		<-resume
		wantAll(t, s, data)
	})
	s := must(h.Open(t.Context(), []byte("slow"), nil))
	wantAll(t, s, nil)
	s.Write(data)
	s.CloseWrite()
	s.Close()
	wantEcho(t, h.Pool, "next")
	close(resume)
	<-done
}

func TestStreamOutlivesPoolAndServer(t *testing.T) {
	h := newHop(t, true, joinTo(t, echo))
	s := must(h.Open(t.Context(), nil, nil))
	defer s.Close()
	h.stop()
	h.Close()
	s.Write([]byte("still"))
	s.CloseWrite()
	wantAll(t, s, []byte("still"))
	if _, err := h.Open(t.Context(), nil, nil); !errors.Is(err, ErrNotOpened) {
		t.Errorf("a closed pool returned %v", err)
	}
}

func TestAskedPool(t *testing.T) {
	h, asked := newHop(t, true, joinTo(t, echo)), make(chan struct{}, maxDials)
	p := NewPool(PoolOptions{Ask: func(context.Context) error { asked <- struct{}{}; return nil }})
	unasked := must(h.opts.Dial(t.Context()))
	p.Put(unasked)
	if !unasked.closed.Load() {
		t.Error("the pool kept a connection that it had not asked for")
	}
	p.SetWarm(1)
	<-asked
	p.SetWarm(0)
	p.Put(must(h.opts.Dial(t.Context())))
	defer must(p.Open(t.Context(), nil, nil)).Close()
	go func() { <-asked; p.Close() }()
	if _, err := p.Open(t.Context(), nil, nil); !errors.Is(err, errPoolClosed) {
		t.Errorf("a waiting open ended with %v", err)
	}
}

func TestSweepKeepsOnlyWarmConnections(t *testing.T) {
	h := newHop(t, true, nil)
	for _, c := range []*Conn{must(h.take(t.Context())), must(h.take(t.Context())), must(h.take(t.Context()))} {
		h.free(c)
		c.idleSince = c.idleSince.Add(-sweepEvery)
	}
	h.SetWarm(1)
	h.sweep()
	if len(h.idle) != 1 {
		t.Errorf("%d connections stay", len(h.idle))
	}
}
