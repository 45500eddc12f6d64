package node

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
)

func (r *rig) site(host string, target *terminal, handle http.HandlerFunc) {
	server := httptest.NewServer(handle)
	r.Cleanup(server.Close)
	r.transfer(api.TransferSpec{ID: host, Kind: api.TransferHTTP, ListenAddr: host, TargetAddr: server.Listener.Addr().String()}, target)
}

type visitor struct {
	*rig
	conn *net.TCPConn
	in   *bufio.Reader
}

func (r *rig) visit(n testNode) visitor {
	conn, err := net.Dial("tcp", n.cfg.Address)
	r.must(err)
	r.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	return visitor{r, conn.(*net.TCPConn), bufio.NewReader(conn)}
}

func (v visitor) ask(head string, status int) io.Reader {
	v.Helper()
	fmt.Fprint(v.conn, head, "\r\n\r\n")
	resp, err := http.ReadResponse(v.in, nil)
	v.must(err)
	if resp.StatusCode != status {
		v.Fatalf("%q: status %d, want %d", head, resp.StatusCode, status)
	}
	return resp.Body
}

func TestEachRequestIsRoutedByItsHost(t *testing.T) {
	r := newRig(t)
	a, target := r.node("a"), r.join(r.node("b"))
	for _, host := range []string{"one.test", "two.test"} {
		r.site(host, target, func(w http.ResponseWriter, req *http.Request) {
			fmt.Fprintln(w, host, req.Host, req.RequestURI, req.Header.Get("X-Forwarded-For"))
		})
	}
	v := r.visit(a)
	for sent, host := range map[string]string{"one.test": "one.test", "TWO.test.:80": "two.test"} {
		got, err := io.ReadAll(v.ask("GET //a%2Fb/../c|é?d;e HTTP/1.1\r\nHost: "+sent, 200))
		if want := fmt.Sprintln(host, sent, "//a%2Fb/../c%7C%C3%A9?d;e 127.0.0.1"); string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	v.ask("GET / HTTP/1.1\r\nHost: other.test", 404)
	r.metric(a, "streams_total", resultUnknownHost, 1)
	r.transfer(api.TransferSpec{ID: "one.test", Kind: api.TransferHTTP, ListenAddr: "one.test", TargetAddr: "no address"}, target)
	r.visit(a).ask("GET / HTTP/1.1\r\nHost: one.test", 502)
}

func TestUpgradesAndBrokenBodiesPass(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("raw.test", r.join(n), func(w http.ResponseWriter, req *http.Request) {
		conn, in, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		if req.Header.Get("Upgrade") == "" {
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
			return
		}
		io.WriteString(conn, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
		all, _ := io.ReadAll(in)
		conn.Write(all)
	})
	v := r.visit(n)
	v.ask("GET / HTTP/1.1\r\nHost: raw.test\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nearly", 101)
	io.WriteString(v.conn, "raw")
	v.conn.CloseWrite()
	if got, err := io.ReadAll(v.in); string(got) != "early\r\n\r\nraw" || err != nil {
		t.Errorf("after the upgrade: %q, %v", got, err)
	}
	v = r.visit(n)
	io.WriteString(v.conn, "GET / HTTP/1.0\r\nHost: raw.test\r\n\r\n")
	if got, err := io.ReadAll(v.in); err == nil {
		t.Errorf("a broken body ended cleanly: %q", got)
	}
}

func TestABrokenUpgradeIsNoCleanEnd(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("raw.test", r.join(n), func(w http.ResponseWriter, _ *http.Request) {
		conn, in, _ := http.NewResponseController(w).Hijack()
		io.WriteString(conn, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		in.ReadByte()
		relay.Reset(conn)
	})
	v := r.visit(n)
	v.ask("GET / HTTP/1.1\r\nHost: raw.test\r\nConnection: Upgrade\r\nUpgrade: tcp", 101)
	io.WriteString(v.conn, "x")
	if _, err := io.ReadAll(v.in); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ended with %v, want a reset", err)
	}
}

func TestAllAttemptsOfAnOpenShareOneTimeout(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	target := r.join(n)
	target.address = "no address" // the client supplies no connection
	r.site("one.test", target, func(http.ResponseWriter, *http.Request) {})
	v := r.visit(n)
	v.conn.SetDeadline(time.Now().Add(stream.OpenTimeout + 8*time.Second)) // two whole attempts take longer
	v.ask("GET / HTTP/1.1\r\nHost: one.test", 502)
}

func TestAVisitorMayHalfCloseOrLeave(t *testing.T) {
	r := newRig(t)
	n, left := r.node("a"), make(chan struct{})
	r.site("one.test", r.join(n), func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == "/endless" {
			w.(http.Flusher).Flush()
			<-req.Context().Done()
			close(left)
		}
	})
	v := r.visit(n)
	v.ask("GET / HTTP/1.1\r\nHost: one.test", 200) // the next request needs no handshake within its grace
	io.WriteString(v.conn, "GET / HTTP/1.0\r\nHost: one.test\r\n\r\n")
	v.conn.CloseWrite()
	if line, err := v.in.ReadString('\r'); line != "HTTP/1.0 200 OK\r" {
		t.Errorf("after a half-close: %q, %v", line, err)
	}
	v = r.visit(n)
	v.ask("GET /endless HTTP/1.1\r\nHost: one.test", 200)
	v.conn.Close()
	next(r, left)
}

func TestTLSIsRoutedByItsServerName(t *testing.T) {
	r := newRig(t)
	a, server := r.node("a"), httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	r.transfer(api.TransferSpec{ID: "tls", Kind: api.TransferTLS, ListenAddr: "example.com", TargetAddr: server.Listener.Addr().String()}, r.join(r.node("b")))
	roots := server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	r.must(tls.Client(r.visit(a).conn, &tls.Config{ServerName: "example.com", RootCAs: roots}).Handshake())
	if tls.Client(r.visit(a).conn, &tls.Config{ServerName: "other.test", InsecureSkipVerify: true}).Handshake() == nil {
		t.Error("an unknown name reached a target")
	}
}
