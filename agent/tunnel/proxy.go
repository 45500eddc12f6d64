package tunnel

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	connectTimeout = 12 * time.Second // of a connection to a node, with the proxy's answer
	maxProxyAnswer = 16 << 10
)

// The value of the variable may hold a password, so no error quotes it.
var errProxyURL = errors.New("HTTPS_PROXY is not valid: want http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with %XX for special characters")

// route leads to the nodes, directly or through an HTTP proxy. The zero value dials directly.
type route struct {
	proxy   *url.URL // nil if the variable is not valid
	applies func(address string) bool
}

// newRoute reads the values of HTTPS_PROXY and NO_PROXY. A bad proxy fails only the connections that need it.
func newRoute(env *httpproxy.Config) (r route) {
	text := env.HTTPSProxy
	if text == "" {
		return r
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	// A bare / or # in a password ends the host early. The password's start would then pass for a port.
	if u, err := url.Parse(text); err == nil && u.Scheme == "http" && u.Hostname() != "" && !strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		r.proxy = u
	}
	// The library would ignore a bad proxy, so it judges only the exceptions.
	choose := (&httpproxy.Config{HTTPSProxy: "proxy", NoProxy: env.NoProxy}).ProxyFunc()
	r.applies = func(address string) bool {
		proxy, _ := choose(&url.URL{Scheme: "https", Host: address}) // fails only for HTTP_PROXY
		return proxy != nil
	}
	return r
}

func (r route) proxied(address string) bool { return r.applies != nil && r.applies(address) }

// dial connects to a node. The connection has no keep-alive yet.
func (r route) dial(ctx context.Context, address string) (*net.TCPConn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if !r.proxied(address) {
		return dialTCP(ctx, address, true)
	}
	if r.proxy == nil {
		return nil, errProxyURL
	}
	proxy := net.JoinHostPort(r.proxy.Hostname(), cmp.Or(r.proxy.Port(), "80"))
	conn, err := dialTCP(ctx, proxy, r.proxy.User == nil) // the proxy gets its password before the node proves itself
	if err == nil {
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		err = r.connect(conn, address)
		if !stop() {
			err = fmt.Errorf("no answer: %w", context.Cause(ctx))
		}
		if err != nil {
			conn.Close()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the proxy %s of HTTPS_PROXY: %w", proxy, err)
	}
	return conn, nil
}

func dialTCP(ctx context.Context, address string, proves bool) (*net.TCPConn, error) {
	conn, err := resolve.Dialer{Net: net.Dialer{KeepAlive: -1}, Proves: proves}.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return conn.(*net.TCPConn), nil
}

// connect asks the proxy for a connection to address. No error quotes the answer, which could repeat the credentials.
func (r route) connect(conn io.ReadWriter, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"zero-tunnel"}}}
	if user := r.proxy.User; user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// A node never speaks first, so the buffer takes nothing but the answer.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProxyAnswer)), request)
	if err != nil {
		return errors.New("it sent no HTTP answer to CONNECT")
	}
	switch code := answer.StatusCode; {
	case code/100 == 2:
		return nil
	case code == http.StatusProxyAuthRequired:
		return errors.New("it wants other credentials (status 407): put USER:PASSWORD@ before its host")
	default:
		return fmt.Errorf("it answered CONNECT with status %d: check that it permits and reaches the node's port, or put the node into NO_PROXY", code)
	}
}
