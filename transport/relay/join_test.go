package relay

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// connected returns both ends of a connection. The first has a deadline.
func connected(t *testing.T) (outer, inner *net.TCPConn) {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	outer, inner = must(net.Dial("tcp", ln.Addr().String())).(*net.TCPConn), must(ln.Accept()).(*net.TCPConn)
	t.Cleanup(func() { outer.Close(); inner.Close() })
	outer.SetDeadline(time.Now().Add(time.Minute))
	return outer, inner
}

type rig struct {
	client, target *net.TCPConn
	cancel         func()
	done           chan error
}

func withRelay(t *testing.T, o Options, test func(rig)) {
	ctx, cancel := context.WithCancel(t.Context())
	client, a := connected(t)
	target, b := connected(t)
	done := make(chan error, 1)
	go func() { done <- Join(ctx, a, b, o) }()
	test(rig{client, target, cancel, done})
}

func sendAll(t *testing.T, from, to *net.TCPConn, size int) {
	t.Helper()
	data := make([]byte, size)
	rand.Read(data)
	go func() { from.Write(data); from.CloseWrite() }()
	if got, err := io.ReadAll(to); err != nil || !bytes.Equal(got, data) {
		t.Errorf("got %d bytes that differ from the %d sent: %v", len(got), size, err)
	}
}

func wantReset(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, c); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the connection ended with %v, want a reset", err)
	}
}

func TestHalfClosePassesBothWays(t *testing.T) {
	var up, down atomic.Int64
	withRelay(t, Options{Up: Flow{Bytes: &up}, Down: Flow{Bytes: &down}}, func(r rig) {
		sendAll(t, r.client, r.target, 1)
		sendAll(t, r.target, r.client, 10<<20)
		if err, u, d := <-r.done, up.Swap(0), down.Swap(0); err != nil || u != 1 || d != 10<<20 {
			t.Fatalf("counted %d up and %d down: %v", u, d, err)
		}
	})
	withRelay(t, Options{}, func(r rig) {
		sendAll(t, r.target, r.client, 0)
		sendAll(t, r.client, r.target, 10<<20)
	})
}

func TestResetPassesBothWays(t *testing.T) {
	withRelay(t, Options{}, func(r rig) { Reset(r.client); wantReset(t, r.target) })
	withRelay(t, Options{}, func(r rig) { Reset(r.target); wantReset(t, r.client) })
	withRelay(t, Options{}, func(r rig) { r.cancel(); wantReset(t, r.client); wantReset(t, r.target) })
}

func (r rig) wantEnd(t *testing.T, want error) {
	t.Helper()
	select {
	case err := <-r.done:
		if !errors.Is(err, want) {
			t.Fatalf("the relay ended with %v, want %v", err, want)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the relay outlives its client")
	}
}

// fill writes until no buffer on the way has room.
func fill(c net.Conn) {
	for n, block := 1, make([]byte, 1<<20); n > 0; {
		c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		n, _ = c.Write(block)
	}
}

func TestResetAfterAHalfCloseEndsTheRelay(t *testing.T) {
	t.Parallel()
	withRelay(t, Options{}, func(r rig) {
		sendAll(t, r.client, r.target, 1)
		Reset(r.client)
		r.wantEnd(t, errGone)
	})
}

func TestResetBehindAStalledTargetEndsTheRelay(t *testing.T) {
	t.Parallel()
	withRelay(t, Options{HalfClose: 50 * time.Millisecond}, func(r rig) {
		fill(r.client)
		Reset(r.client)
		r.wantEnd(t, ErrHalfClosed)
	})
}

func TestSlowReaderGetsAWholeAnswerThatAResetFollows(t *testing.T) {
	t.Parallel()
	client, a := connected(t)
	target, b := connected(t)
	answer := make([]byte, 100<<10) // more than the client's kernel takes, and less than the relay's
	client.SetReadBuffer(32 << 10)
	a.SetWriteBuffer(1 << 20)
	r := rig{done: make(chan error, 1)}
	Start(t.Context(), a, b, Options{}, func(err error) { r.done <- err })
	must(target.Write(answer))
	target.Close()
	must(client.Write([]byte("late"))) // the target's kernel answers with a reset
	select {
	case err := <-r.done:
		t.Fatalf("the relay did not wait for its client: %v", err)
	case <-time.After(3 * lastWords / 2):
	}
	must(io.ReadFull(client, answer))
	r.wantEnd(t, errGone)
}

func TestResetThatAWriteSawIsNoCleanEnd(t *testing.T) {
	peer, c := connected(t)
	s := Direct(c)
	Reset(peer)
	for err := error(nil); err == nil; {
		_, err = s.Write([]byte("x"))
	}
	wantReset(t, s)
}

func TestAnswerBeforeAResetArrivesDuringAnUpload(t *testing.T) {
	withRelay(t, Options{}, func(r rig) {
		go io.Copy(r.client, rand.Reader)
		must(io.CopyN(io.Discard, r.target, 1<<20))
		must(r.target.Write([]byte("too large")))
		Reset(r.target)
		if got, _ := io.ReadAll(r.client); string(got) != "too large" || <-r.done == nil {
			t.Fatalf("got %q, want the answer and an error", got)
		}
	})
}

func TestUrgentDataDoesNotStopBulk(t *testing.T) {
	client, a := connected(t)
	target, b := connected(t)
	must(client.Write(make([]byte, bufferSize)))
	must(client.SyscallConn()).Control(func(fd uintptr) { must(syscall.SendmsgN(int(fd), []byte("!"), nil, nil, syscall.MSG_OOB)) })
	must(client.Write([]byte("rest")))
	client.CloseWrite()
	Start(t.Context(), a, b, Options{}, func(error) {})
	if got := must(io.ReadAll(target)); !bytes.HasSuffix(got, []byte("rest")) {
		t.Fatalf("the stream ended after %d bytes", len(got))
	}
}

func TestPipeWithBytesIsNotLentAgain(t *testing.T) {
	var pool pipePool
	p := pool.get()
	if p == nil {
		t.Skip("this user has no quota for a large pipe")
	}
	p.held = 1
	pool.put(p)
	if pool.open != 0 || len(pool.free) != 0 {
		t.Fatal("the pool kept the pipe")
	}
}

func TestTimeouts(t *testing.T) {
	withRelay(t, Options{Idle: 20 * time.Millisecond}, func(r rig) {
		wantReset(t, r.client)
		if <-r.done != ErrIdle {
			t.Fatal("the cause is not ErrIdle")
		}
	})
	withRelay(t, Options{HalfClose: 20 * time.Millisecond}, func(r rig) {
		r.client.CloseWrite()
		wantReset(t, r.client)
		if <-r.done != ErrHalfClosed {
			t.Fatal("the cause is not ErrHalfClosed")
		}
	})
}

func TestLimiterKeepsItsRateAndSavesOnlyABurst(t *testing.T) {
	var l Limiter
	l.SetRate(100_000)
	begin := now() + time.Hour
	at := begin
	for range 1000 {
		at = l.reserve(1000, at+time.Millisecond) // timers are late
	}
	if took := at - begin; (took - 10*time.Second).Abs() > burst {
		t.Fatalf("1 MB at 100 kB/s took %v", took)
	}
}

func TestMessageAndFINThatArriveTogetherBothPass(t *testing.T) {
	client, a := connected(t)
	target, b := connected(t)
	must(client.Write([]byte("all")))
	client.CloseWrite()
	Start(t.Context(), a, b, Options{}, func(error) {})
	if got := must(io.ReadAll(target)); string(got) != "all" {
		t.Fatalf("got %q", got)
	}
}
