package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func listening(t *testing.T) *net.TCPListener {
	ln := must(net.Listen("tcp", "127.0.0.1:0")).(*net.TCPListener)
	ln.SetDeadline(time.Now().Add(time.Minute))
	t.Cleanup(func() { ln.Close() })
	return ln
}

// forwarded returns the client of a relay to the target, and the relay's result.
func forwarded(ctx context.Context, t *testing.T, to Target, o Options) (*net.TCPConn, chan error) {
	if to.Check == nil {
		to.Check = anywhere
	}
	if to.Lane == nil {
		to.Lane = new(Lane)
	}
	client, inner := connected(t)
	done := make(chan error, 1)
	Forward(ctx, must(Adopt(inner)), to, o, func(err error) { done <- err })
	return client, done
}

func TestForward(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::ffff:127.0.0.1", "::1", "localhost"} {
		t.Run(host, func(t *testing.T) {
			ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
			if err != nil {
				t.Skip(err)
			}
			defer ln.Close()
			_, port, _ := net.SplitHostPort(ln.Addr().String())
			var reached atomic.Int32
			to := Target{Address: net.JoinHostPort(host, port), Check: Guard{}.Check, Preamble: []byte("head"), Reached: func() { reached.Add(1) }}
			wantRefusal := func(cause error) {
				client, done := forwarded(t.Context(), t, to, Options{})
				if err := <-done; !errors.Is(err, ErrNotConnected) || !errors.Is(err, cause) || len(must(io.ReadAll(client))) > 0 {
					t.Fatalf("got %v, want %v and no bytes", err, cause)
				}
			}
			wantRefusal(ErrForbidden)

			to.Check = anywhere
			client, done := forwarded(t.Context(), t, to, Options{})
			must(client.Write([]byte("body")))
			target := must(ln.Accept()).(*net.TCPConn)
			defer target.Close()
			if got := must(io.ReadAll(io.LimitReader(target, 8))); string(got) != "headbody" {
				t.Fatalf("the target got %q", got)
			}
			sendAll(t, client, target, 1<<20)
			sendAll(t, target, client, 1<<20)

			ln.Close()
			wantRefusal(syscall.ECONNREFUSED)
			if err := <-done; err != nil || reached.Load() != 1 {
				t.Fatalf("reached the target %d times: %v", reached.Load(), err)
			}
		})
	}
}

func TestSlowConnectsDoNotHoldTheCaller(t *testing.T) {
	ln, lane := listening(t), new(Lane)
	to := Target{Address: ln.Addr().String(), Lane: lane}
	lane.left.Store(1)
	lane.turn.Lock() // a connect that is searching for a port
	ctx, cancel := context.WithCancel(t.Context())
	_, cancelled := forwarded(ctx, t, to, Options{})
	client, done := forwarded(t.Context(), t, to, Options{})
	cancel()
	lane.turn.Unlock()

	target := must(ln.Accept()).(*net.TCPConn)
	defer target.Close()
	sendAll(t, client, target, 1)
	sendAll(t, target, client, 1)
	if cause, err := <-cancelled, <-done; cause != context.Canceled || err != nil {
		t.Errorf("the relays ended with %v and %v", cause, err)
	}
}

// dialing returns a pair that has started its connection, and has seen no event yet.
func dialing(ln net.Listener, o Options) (*pair, chan error) {
	done := make(chan error, 1)
	p := newPair(o, func(err error) { done <- err })
	p.dialing, p.target.fd = new(Target), must(connect(netip.MustParseAddrPort(ln.Addr().String()), false, false))
	return p, done
}

func TestTargetThatLeavesBeforeItsFirstEventIsHeard(t *testing.T) {
	ln := listening(t)
	p, done := dialing(ln, Options{})
	target := must(ln.Accept())
	must(target.Write([]byte("too many connections")))
	Reset(target)
	client, inner := connected(t)
	p.client.fd = must(adopt(inner))
	p.start(t.Context())
	if got, err := io.ReadAll(client); string(got) != "too many connections" || err == nil || errors.Is(<-done, ErrNotConnected) {
		t.Fatalf("got %q, %v", got, err)
	}
}

func TestSilentTarget(t *testing.T) {
	ln := listening(t)
	must(ln.SyscallConn()).Control(func(fd uintptr) { must(0, syscall.Listen(int(fd), 0)) })
	defer must(net.Dial("tcp", ln.Addr().String())).Close() // fills the queue, so the kernel drops further SYNs

	for _, host := range []string{"127.0.0.1", "localhost"} {
		ctx, cancel := context.WithCancel(t.Context())
		client, done := forwarded(ctx, t, Target{Address: strings.Replace(ln.Addr().String(), "127.0.0.1", host, 1)}, Options{})
		cancel()
		wantReset(t, client)
		if <-done != context.Canceled {
			t.Errorf("%s: the cause is not the context", host)
		}
	}

	p, done := dialing(ln, Options{Idle: time.Millisecond})
	_, inner := connected(t)
	p.client.fd = must(adopt(inner))
	p.start(t.Context())
	p.locked(func(p *pair) { p.active -= dialTimeout - 20*time.Millisecond })
	if err := <-done; !errors.Is(err, ErrNotConnected) || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want the timeout of the connection", err)
	}
}

// A firewall forgets a connection without packets.
func TestSilentRelayProbesBothPeers(t *testing.T) {
	p, done := dialing(listening(t), Options{HalfClose: time.Millisecond})
	_, inner := connected(t)
	must(0, inner.SetKeepAlive(false))
	p.client.fd = must(adopt(inner))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	p.start(ctx)
	for probing := 0; probing < 2 && ctx.Err() == nil; runtime.Gosched() {
		p.locked(func(p *pair) {
			probing = must(syscall.GetsockoptInt(int(p.client.fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)) +
				must(syscall.GetsockoptInt(int(p.target.fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE))
		})
	}
	cancel()
	if <-done != context.Canceled {
		t.Error("a socket has no keep-alive")
	}
}

// Cancelled relays free descriptors at any moment. No byte may reach the relay that gets their numbers next.
func TestRelaysKeepTheirBytesApart(t *testing.T) {
	ln := listening(t)
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			go func() { io.Copy(c, struct{ io.Reader }{c}); c.Close() }()
		}
	}()
	limit := new(Limiter)
	limit.SetRate(20 << 20)
	var workers sync.WaitGroup
	for worker := range 16 {
		workers.Go(func() {
			for round := range 20 {
				ctx, cancel := context.WithCancel(t.Context())
				client, done := forwarded(ctx, t, Target{Address: ln.Addr().String()}, Options{Down: Flow{Limit: limit}})
				if (worker+round)%2 == 0 {
					sendAll(t, client, client, 1<<round)
				} else {
					must(client.Write(make([]byte, bufferSize)))
				}
				cancel()
				<-done
				client.Close()
			}
		})
	}
	workers.Wait()
}
