package tunnel

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http/httpproxy"
)

const (
	proxyUser   = "ann:s3cret%40x@"
	proxySecret = "s3cret"
)

// httpProxy serves CONNECT to names that only it knows. It repeats wrong credentials in its refusal.
func (r *rig) httpProxy(names map[string]string) string {
	return serveTCP(r.Context(), func(near *net.TCPConn) {
		defer near.Close()
		request, err := http.ReadRequest(bufio.NewReader(near))
		if err != nil {
			return
		}
		shown, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(request.Header.Get("Proxy-Authorization"), "Basic "))
		if string(shown) != "ann:s3cret@x" {
			fmt.Fprintf(near, "HTTP/1.1 407 %s\r\n\r\n", shown)
			return
		}
		if request.Host == "garbage.test:1" {
			fmt.Fprintf(near, "%s\r\n\r\n", shown)
			return
		}
		if request.Method != http.MethodConnect || names[request.Host] == "" {
			io.WriteString(near, "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")
			return
		}
		far, err := net.Dial("tcp", names[request.Host])
		if err != nil {
			return
		}
		io.WriteString(near, "HTTP/1.1 200 Connection established\r\n\r\n")
		go func() { io.Copy(far, near); far.Close() }()
		io.Copy(near, far)
	})
}

func TestEveryConnectionPassesTheProxy(t *testing.T) {
	r := newRig(t)
	proxy := r.httpProxy(map[string]string{"a.test:1": r.a.Address, "b.test:1": r.b.Address})
	r.route = newRoute(&httpproxy.Config{HTTPSProxy: "http://" + proxyUser + proxy})
	r.opts.Nodes, r.listing.Nodes[0].Address, r.listing.Nodes[1].Address = []string{"a.test:1"}, "a.test:1", "b.test:1"
	r.online()
	address := r.listen("tcp", r.echo)
	r.await(Standby)
	r.exchange(r.dial("tcp", address), "first", "first")
	r.a.kill()
	r.await(Online)
	r.exchange(r.dial("tcp", address), "second", "second")
}

func TestProxyErrorsKeepTheSecret(t *testing.T) {
	r := newRig(t)
	proxy := r.httpProxy(nil)
	closes := serveTCP(t.Context(), func(c *net.TCPConn) { c.Close() })
	for _, test := range []struct{ value, node, want string }{
		{"ann:" + proxySecret + "@" + proxy, "a.test:1", "status 407"},
		{proxyUser + proxy, "a.test:1", "status 403"},
		{proxyUser + proxy, "garbage.test:1", "no HTTP answer"},
		{proxyUser + closes, "a.test:1", closes},
		{"socks5://" + proxyUser + proxy, "a.test:1", "not valid"},
		{"http://ann:" + proxySecret + "%@" + proxy, "a.test:1", "not valid"},
		{"http://ann:123/" + proxySecret + "@" + proxy, "a.test:1", "not valid"},
	} {
		_, err := newRoute(&httpproxy.Config{HTTPSProxy: test.value}).dial(t.Context(), test.node)
		if text := fmt.Sprint(err); !strings.Contains(text, test.want) || strings.Contains(text, proxySecret) {
			t.Errorf("%s: %v, want %q", test.value, err, test.want)
		}
	}
}

func TestTheEnvironmentChoosesTheRoute(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "proxy.test:3128")
	t.Setenv("NO_PROXY", ".inside.test,10.0.0.0/8,one.test:4885")
	via := must(New(Options{Dir: t.TempDir()})).opts.route
	for address, want := range map[string]bool{
		"n1.test:4885": true, "192.0.2.1:443": true, "[2001:db8::1]:443": true, "one.test:443": true,
		"n1.inside.test:4885": false, "10.1.2.3:4885": false, "one.test:4885": false, "127.0.0.1:4885": false,
	} {
		if via.proxied(address) != want {
			t.Errorf("%s: proxied is not %t", address, want)
		}
	}
}
