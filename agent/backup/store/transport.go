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
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile != "" {
		var err error
		if config.RootCAs, err = auth.ReadCA(caFile); err != nil {
			return nil, err
		}
	}
	return &http.Transport{
		TLSClientConfig: config, DisableCompression: true, MaxIdleConnsPerHost: 16, IdleConnTimeout: stall / 2,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return watchedConn{c, stall}, nil
		},
	}, nil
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
