package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	dialTimeout = 10 * time.Second
	// stallTimeout bounds a connection's silence. A whole transfer has no timeout, because objects differ widely in size.
	stallTimeout = 30 * time.Second
)

// newTransport returns a transport to origin, whose requests fail once no byte moves for stall.
func newTransport(origin url.URL, caFile string, stall time.Duration) (*http.Transport, error) {
	proxy, err := httpsProxy()
	if err != nil {
		return nil, err
	}
	host := origin.Hostname()
	dialer := resolve.Dialer{Net: net.Dialer{Timeout: dialTimeout}, Proves: origin.Scheme == "https"}
	t := &http.Transport{
		Proxy: proxy, OnProxyConnectResponse: explainProxy,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, DisableCompression: true, MaxIdleConnsPerHost: 96, IdleConnTimeout: stall / 2,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return watchedConn{c, stall}, nil
		},
	}
	if caFile == "" {
		return t, nil
	}
	// Each connection reads the file, so that a renewed CA needs no restart. VerifyConnection replaces the built-in check.
	t.TLSClientConfig.InsecureSkipVerify = true
	t.TLSClientConfig.VerifyConnection = func(c tls.ConnectionState) error {
		roots, err := auth.ReadCA(caFile)
		if err != nil {
			return err
		}
		chain := x509.NewCertPool()
		for _, certificate := range c.PeerCertificates[1:] {
			chain.AddCert(certificate)
		}
		name := cmp.Or(c.ServerName, host) // the handshake carries no IP address
		_, err = c.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: chain, DNSName: name})
		return err
	}
	_, err = auth.ReadCA(caFile)
	return t, err
}

// httpsProxy follows HTTPS_PROXY and NO_PROXY. Plain HTTP takes no proxy, which would see the data and the credentials.
func httpsProxy() (func(*http.Request) (*url.URL, error), error) {
	env := httpproxy.FromEnvironment()
	env.HTTPProxy = ""
	// The library takes an unreadable value for none.
	u, _ := (&httpproxy.Config{HTTPSProxy: env.HTTPSProxy}).ProxyFunc()(&url.URL{Scheme: "https", Host: "any.invalid"})
	if env.HTTPSProxy != "" && (u == nil || u.Hostname() == "" || strings.Trim(u.Path, "/") != "") {
		return nil, errors.New("HTTPS_PROXY must be http://[USER:PASSWORD@]HOST:PORT")
	}
	choose := env.ProxyFunc()
	return func(r *http.Request) (*url.URL, error) { return choose(r.URL) }, nil
}

// explainProxy keeps a proxy's refusal from looking like the storage's.
func explainProxy(_ context.Context, proxy *url.URL, _ *http.Request, answer *http.Response) error {
	if answer.StatusCode == http.StatusOK {
		return nil
	}
	return fmt.Errorf("the proxy %s answers with HTTP status %d: check HTTPS_PROXY and NO_PROXY", proxy.Host, answer.StatusCode)
}

// watchedConn moves both deadlines with each call, because the read of an answer is pending throughout an upload.
type watchedConn struct {
	net.Conn
	stall time.Duration
}

func (c watchedConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.stall)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.stall)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
