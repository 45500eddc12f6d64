package stream

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/auth"
)

// draw makes the random choices of the tests in this package.
var draw = testkit.Rand("stream")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 30 * time.Second

var testKey = []byte("key")

type handler = func(s *Stream, header, first []byte)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// random returns other bytes at each call, so that mixed-up streams are noticed.
func random(n int) []byte { return testkit.RandomBytes(fmt.Sprint(draw.Uint64()), n) }

func bothModes(t *testing.T, test func(t *testing.T, plain bool)) {
	t.Parallel()
	t.Run("tls", func(t *testing.T) { test(t, false) })
	t.Run("plain", func(t *testing.T) { test(t, true) })
}

// listen runs serve for each connection, and returns the address.
func listen(t testing.TB, serve func(*net.TCPConn)) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	var wg sync.WaitGroup
	t.Cleanup(func() { l.Close(); wg.Wait() })
	wg.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			wg.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(t.Context(), func() { conn.Close() })()
				serve(conn.(*net.TCPConn))
			})
		}
	})
	return l.Addr().String()
}

func connect(t testing.TB, address string) *net.TCPConn {
	conn := must(net.Dial("tcp", address)).(*net.TCPConn)
	conn.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() { conn.Close() })
	return conn
}

// hop is a pool and its server.
type hop struct {
	*Pool
	address string
	old     atomic.Bool // the server knows no seals
	dialled atomic.Int32
	stop    context.CancelFunc
}

func newHop(t *testing.T, plain bool, handle handler) *hop {
	var cfg *tls.Config
	if !plain {
		cfg = &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{must(auth.Pinned(filepath.Join(t.TempDir(), "key")))}}
	}
	ctx, stop := context.WithCancel(t.Context())
	h, server := &hop{stop: stop}, new(Server)
	h.address = listen(t, func(tcp *net.TCPConn) {
		conn := Socket(tcp)
		if !plain {
			cfg := cfg.Clone()
			cfg.NextProtos = []string{ALPNSeal}
			if h.old.Load() {
				cfg.NextProtos = []string{ALPN}
			}
			conn = tls.Server(conn, cfg)
		}
		if c, err := Accept(conn, func([]byte) ([]byte, error) { return testKey, nil }); err == nil {
			closed := make(chan struct{})
			c.OnClose(func() { close(closed) })
			server.Serve(ctx, c, handle)
			<-closed
		}
	})
	h.Pool = NewPool(PoolOptions{Dial: func(ctx context.Context) (*Conn, error) {
		h.dialled.Add(1)
		return Dial(ctx, h.address, cfg, nil, testKey)
	}})
	t.Cleanup(h.Close)
	return h
}

// joinTo is the handler of a target.
func joinTo(t *testing.T, target func(*net.TCPConn)) handler {
	address := listen(t, target)
	return func(s *Stream, _, first []byte) {
		conn := connect(t, address)
		conn.Write(first)
		joinFor(t, s, conn)
	}
}

// twoHops puts a bridge before handle. The end of ctx cuts the bridge.
func twoHops(ctx context.Context, t *testing.T, plain bool, handle handler) *hop {
	far := newHop(t, plain, handle)
	return newHop(t, plain, func(s *Stream, header, first []byte) {
		if out, err := far.Open(ctx, header, first); err != nil {
			s.Fail(err)
		} else {
			Bridge(ctx, parksFor(t, s), parksFor(t, out), Meter{})
		}
	})
}

// entrance returns an address whose connections become streams of h.
func (h *hop) entrance(t *testing.T) string {
	return listen(t, func(conn *net.TCPConn) {
		if first, err := ReadFirst(conn); err == nil {
			if s, err := h.Open(t.Context(), nil, first); err == nil {
				joinFor(t, s, conn)
			}
		}
	})
}

func tunnelTo(t *testing.T, plain bool, target func(*net.TCPConn)) string {
	return twoHops(t.Context(), t, plain, joinTo(t, target)).entrance(t)
}

func echo(conn *net.TCPConn) { io.Copy(conn, conn) }

func wantAll(t *testing.T, r io.Reader, want []byte) {
	t.Helper()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes %.16q, %v; want %d bytes %.16q", len(got), got, err, len(want), want)
	}
}

// wantEcho runs one whole stream to an echoing target.
func wantEcho(t *testing.T, p *Pool, text string) {
	t.Helper()
	s, err := p.Open(t.Context(), nil, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.CloseWrite()
	wantAll(t, s, []byte(text))
}
