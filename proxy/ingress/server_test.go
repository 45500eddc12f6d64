package ingress

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

const magic = "\x00ZS1"

// start runs a server whose handlers send their name and the host, and then echo. send opens a connection.
func start(t *testing.T, cfg Config) (s *Server, send func(string) *net.TCPConn) {
	for name, h := range map[string]*Handler{"traffic": &cfg.Traffic, "sections": &cfg.Sections, "tunnel": &cfg.Tunnel, "plain": &cfg.Plain, "tls": &cfg.TLS, "http": &cfg.HTTP} {
		*h = func(_ context.Context, c *Conn) {
			defer c.Close()
			c.Established()
			io.WriteString(c, name+" "+c.Host+"|")
			io.Copy(c, c)
		}
	}
	cfg.PlainMagic = magic
	s, ln := New(cfg), must(Listen(t.Context(), "127.0.0.1:0"))
	go s.Serve(ln)
	t.Cleanup(func() { ln.Close(); s.Close() })
	return s, func(data string) *net.TCPConn {
		c := must(net.Dial("tcp", ln.Addr().String())).(*net.TCPConn)
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(c, data)
		return c
	}
}

// rest reads until the server closes.
func rest(t *testing.T, c net.Conn) string {
	t.Helper()
	got, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the server left the connection open")
	}
	return string(got)
}

type recorder struct {
	replay
	sent bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) { return r.sent.Write(b) }

func hello(name string, protocols ...string) string {
	var r recorder
	tls.Client(&r, &tls.Config{ServerName: name, NextProtos: protocols, CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
	return r.sent.String()
}

func frame(op byte) string { return string(must(wire.AppendFrame(nil, op, wire.Mask{}, nil))) }

// openings maps first messages to their handler and host.
func openings() map[string]string {
	var fragments []byte
	for _, b := range []byte(hello("split.test"))[5:] {
		fragments = append(fragments, tlsHandshake, 3, 1, 0, 1, b)
	}
	return map[string]string{
		frame(0): "sections ", frame(1): "traffic ", magic: "plain ",
		hello("a.test", "other", tunnelALPN): "tunnel ", hello("A.Test", "h2"): "tls a.test", string(fragments): "tls split.test",
		"GET / HTTP/1.1\r\nhOsT: A.Test.:80\r\n\r\n": "http a.test", "GET http://b.test/ HTTP/1.1\nHost: a.test\n\n": "http b.test",
		"GET / HTTP/1.0\r\n\r\n": "http ", "GET /100% HTTP/1.1\r\nHost: a\r\n\r\n": "http ",
	}
}

func TestFirstBytesChooseAndStayUnread(t *testing.T) {
	s, send := start(t, Config{HandshakeTimeout: time.Hour})
	for opening, want := range openings() {
		c := send("")
		for i := range len(opening) {
			if _, _, err := s.cfg.choose([]byte(opening[:i+1])); (err == errShort) != (i+1 < len(opening)) {
				t.Fatalf("%s: after %d of %d bytes: %v", want, i+1, len(opening), err)
			}
			must(c.Write([]byte{opening[i]}))
		}
		c.CloseWrite()
		if got := rest(t, c); got != want+"|"+opening {
			t.Errorf("%s: got %q", want, got)
		}
	}
}

func TestMalformedOpeningsAreClosedAtOnce(t *testing.T) {
	s, send := start(t, Config{HandshakeTimeout: time.Hour})
	bad := []string{frame(2), "hx", "\xff", "SSH-2.0-x\r\n", frame(1)[:9] + "\xff\xff\xff\xff", "\x16\x03\x01\xff\xff",
		"GET /" + strings.Repeat("x", maxHead)}
	for _, opening := range bad {
		if got := rest(t, send(opening)); got != "" {
			t.Errorf("%.20q reached %.20q", opening, got)
		}
	}
	truncated := send("GET")
	truncated.CloseWrite()
	rest(t, truncated)
	if int(s.Counters.Malformed.Load()) != len(bad)+1 {
		t.Errorf("counted %d", s.Counters.Malformed.Load())
	}
}

func TestSlowHandshakeEnds(t *testing.T) {
	s, send := start(t, Config{HandshakeTimeout: 20 * time.Millisecond})
	for i, opening := range []string{"h", ""} {
		rest(t, send(opening))
		if s.Counters.Slow.Load() != int64(i+1) {
			t.Fatalf("%q is not counted", opening)
		}
	}
}

// A client with a round trip above a second arrives without bytes, and needs the whole time.
func TestLateFirstByteKeepsTheWholeDeadline(t *testing.T) {
	const timeout = time.Second
	s := New(Config{HandshakeTimeout: timeout})
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	client := must(net.Dial("tcp", ln.Addr().String()))
	defer client.Close()
	must(io.WriteString(client, "h"))
	c := &Conn{TCPConn: must(ln.Accept()).(*net.TCPConn), silent: true}
	defer c.TCPConn.Close()
	began := time.Now()
	if _, err := s.sniff(c); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) < timeout {
		t.Errorf("the handshake ended after %v: %v", time.Since(began), err)
	}
}

func served(c net.Conn) bool {
	_, err := c.Read(make([]byte, 1))
	return err == nil
}

func TestOnlyHandshakesMakeRoom(t *testing.T) {
	for name, cfg := range map[string]Config{"handshakes": {MaxHandshakes: 1}, "descriptors": {Files: relay.NewFiles(3)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg.HandshakeTimeout = time.Hour
			s, send := start(t, cfg)
			established := send(magic)
			served(established)
			slow := send("h")
			if !served(send(magic)) {
				t.Fatal("a slow handshake keeps others out")
			}
			rest(t, slow)
			if cfg.Files != nil && (served(send(magic)) || s.Counters.Full.Load() == 0) {
				t.Error("a connection got the last descriptor")
			}
			io.WriteString(established, "alive")
			established.CloseWrite()
			if got := rest(t, established); !strings.HasSuffix(got, "alive") || s.Counters.Evicted.Load() != 1 {
				t.Errorf("got %q after %d evictions", got, s.Counters.Evicted.Load())
			}
		})
	}
}

func FuzzChoose(f *testing.F) {
	for opening := range openings() {
		f.Add([]byte(opening))
	}
	cfg := Config{PlainMagic: magic}
	f.Fuzz(func(t *testing.T, head []byte) {
		if len(head) == 0 || len(head) >= maxHead {
			return
		}
		if _, host, err := cfg.choose(head); err == nil {
			if _, later, err := cfg.choose(append(bytes.Clone(head), "Host: other\r\n\r\n"...)); err != nil || later != host {
				t.Fatalf("later bytes changed the host %q to %q: %v", host, later, err)
			}
		}
	})
}
