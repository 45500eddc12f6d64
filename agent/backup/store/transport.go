package store

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/zerokeeper/zero/transport/auth"
)

const (
	dialTimeout = 10 * time.Second
	// stallTimeout bounds a connection's silence. A whole transfer has no timeout, because objects differ widely in size.
	stallTimeout = 30 * time.Second
)

// newTransport returns a transport whose requests fail once no byte moves for stall.
func newTransport(caFile string, stall time.Duration) (*http.Transport, error) {
	t := &http.Transport{
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, DisableCompression: true, MaxIdleConnsPerHost: 32, IdleConnTimeout: stall / 2,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return watchedConn{c, stall}, nil
		},
	}
	if caFile == "" {
		return t, nil
	}
	// Each connection reads the file, so that a renewed CA needs no restart.
	t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		roots, err := auth.ReadCA(caFile)
		if err != nil {
			return nil, err
		}
		c, err := t.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address) // the dial has checked the address
		return tls.Client(c, &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, ServerName: host}), nil
	}
	_, err := auth.ReadCA(caFile)
	return t, err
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
