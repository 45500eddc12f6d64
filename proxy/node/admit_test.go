package node

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/pires/go-proxyproto"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// The tests' transfers admit only the first address.
const insider, outsider = "127.0.0.7", "127.0.0.8"

// journal keeps a node's log.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) keep(cfg *Config) { cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: j}) }

// names waits for the line about a visitor.
func (j *journal) names(r *rig, admitted bool, transfer string, visitor any) {
	r.Helper()
	line := map[bool]string{true: "a visitor has connected", false: "refused a visitor from outside --allow-from"}[admitted]
	line += fmt.Sprint(": transfer=", transfer, " visitor=", visitor)
	r.until(line, func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return strings.Contains(j.text.String(), line)
	})
}

func (r *rig) dialFrom(network, source, address string) net.Conn {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	if network == "udp" {
		dialer.LocalAddr = &net.UDPAddr{IP: net.ParseIP(source)}
	}
	conn, err := dialer.Dial(network, address)
	r.must(err)
	r.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	return conn
}

func (r *rig) visitFrom(source string, n testNode) visitor {
	conn := r.dialFrom("tcp", source, n.cfg.Address)
	return visitor{r, conn.(*net.TCPConn), bufio.NewReader(conn)}
}

// announcedSite runs a target that expects a PROXY header. It passes on the version and both addresses, and then calls serve.
func (r *rig) announcedSite(serve func(net.Conn, *bufio.Reader)) (address string, told <-chan string) {
	ln, headers := r.listen(), make(chan string, 16)
	r.wg.Go(func() {
		serveEach(ln, func(c net.Conn) {
			in := bufio.NewReader(c)
			h, err := proxyproto.Read(in)
			if err != nil {
				headers <- err.Error()
				return
			}
			headers <- fmt.Sprint(h.Version, " ", h.SourceAddr, " ", h.DestinationAddr)
			serve(c, in)
		})
	})
	return ln.Addr().String(), headers
}

func (r *rig) wantHeader(told <-chan string, version int, visitor net.Conn) {
	r.Helper()
	if got, want := next(r, told), fmt.Sprint(version, " ", visitor.LocalAddr(), " ", visitor.RemoteAddr()); got != want {
		r.Errorf("the PROXY header says %q, want %q", got, want)
	}
}

func echoAfter(c net.Conn, in *bufio.Reader) { io.Copy(c, in) }

// The listener here checks nothing, as an older client does.
func TestTheNodeAppliesTheRulesForAListeningClient(t *testing.T) {
	r := newRig(t)
	var log journal
	listener, target := r.join(r.node("a", log.keep)), r.join(r.node("b"))
	address, told := r.announcedSite(echoAfter)
	r.transfer(api.TransferSpec{
		ID: "ssh", Kind: api.TransferTCP, ListenClientID: listener.id.ClientID, ListenAddr: "10.0.0.1:22", TargetAddr: address,
		AllowFrom: "192.0.2.0/24,2001:db8::/32", ProxyProtocol: 1,
	}, target)
	listener.await(func(l tunnel.Listing) bool {
		return len(l.Listens) == 1 && l.Listens[0].AllowFrom == "192.0.2.0/24,2001:db8::/32"
	})
	pool := stream.NewPool(stream.PoolOptions{Dial: func(ctx context.Context) (*stream.Conn, error) {
		return listener.connect(ctx, wire.ConnectionListen, false)
	}})
	defer pool.Close()
	for _, c := range []struct{ source, local, header string }{
		{"198.51.100.1:9", "", ""},
		{"unknown", "", ""},
		{"192.0.2.1:9", "", "1 192.0.2.1:9 10.0.0.1:22"},
		{"192.0.2.2:9", "10.0.0.2:22", "1 192.0.2.2:9 10.0.0.2:22"},
		{"[2001:db8::1]:9", "", "1 [2001:db8::1]:9 [::]:22"},
	} {
		s, err := pool.Open(t.Context(), tunnel.Open{Transfer: "ssh", Source: c.source, Local: c.local, Hops: 1}.Encode(), nil)
		if c.header == "" {
			if codeOf(err) != stream.Forbidden {
				t.Fatalf("%s got %v", c.source, err)
			}
			continue
		}
		r.finish(s, err) // the echo also shows that the second node has added no header
		if got := next(r, told); got != c.header {
			t.Errorf("the PROXY header says %q, want %q", got, c.header)
		}
	}
	log.names(r, false, "ssh", "198.51.100.1:9")
	log.names(r, true, "ssh", "192.0.2.1:9")
}

func TestTheRulesHoldForHostNames(t *testing.T) {
	r := newRig(t)
	var log journal
	n, target := r.node("a", log.keep), r.join(r.node("b"))
	address, told := r.announcedSite(func(c net.Conn, in *bufio.Reader) {
		for _, err := http.ReadRequest(in); err == nil; _, err = http.ReadRequest(in) {
			io.WriteString(c, "HTTP/1.1 204 None\r\n\r\n")
		}
	})
	r.transfer(api.TransferSpec{ID: "web", Kind: api.TransferHTTP, ListenAddr: "one.test", TargetAddr: address, AllowFrom: insider + "/32", ProxyProtocol: 2}, target)
	r.site("*.test", target, func(http.ResponseWriter, *http.Request) {})
	v := r.visitFrom(outsider, n)
	v.ask("GET / HTTP/1.1\r\nHost: open.test", 200) // that admits the connection to no other transfer
	v.ask("GET / HTTP/1.1\r\nHost: one.test\r\nX-Forwarded-For: "+insider, 403)
	log.names(r, false, "web", v.conn.LocalAddr())
	for range 2 { // the second visitor must not get the first one's idle stream
		v := r.visitFrom(insider, n)
		v.ask("GET / HTTP/1.1\r\nHost: one.test", 204)
		r.wantHeader(told, 2, v.conn)
		log.names(r, true, "web", v.conn.LocalAddr())
	}

	address, told = r.announcedSite(func(net.Conn, *bufio.Reader) {})
	r.transfer(api.TransferSpec{ID: "tls", Kind: api.TransferTLS, ListenAddr: "one.test", TargetAddr: address, AllowFrom: insider + "/32", ProxyProtocol: 1}, target)
	for _, source := range []string{outsider, insider} {
		v = r.visitFrom(source, n)
		if tls.Client(v.conn, &tls.Config{ServerName: "one.test"}).Handshake() == nil {
			t.Error("a handshake without a server has succeeded")
		}
		log.names(r, source == insider, "tls", v.conn.LocalAddr())
	}
	r.wantHeader(told, 1, v.conn)
}
