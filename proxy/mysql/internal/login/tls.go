package login

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
)

// TLSConfig returns a copy of cfg that records the certificate shown to each client. The OK of the
// login proves that certificate.
func TLSConfig(cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	cfg = cfg.Clone()
	get := cfg.GetCertificate
	if get == nil {
		chain := slices.Clone(cfg.Certificates)
		get = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &chain[0], nil }
	}
	cfg.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := get(hello)
		if c, ok := hello.Conn.(*tlsSocket); ok && err == nil {
			c.shown = cert
		}
		return cert, err
	}
	return cfg
}

// tlsSocket is the connection below a client's TLS.
type tlsSocket struct {
	net.Conn
	ahead []byte           // read together with the request for TLS
	shown *tls.Certificate // nil: the client resumed a TLS session, and was shown none
}

// NetConn gives package link the socket.
func (c *tlsSocket) NetConn() net.Conn { return c.Conn }

func (c *tlsSocket) Read(p []byte) (int, error) {
	if len(c.ahead) > 0 {
		n := copy(p, c.ahead)
		c.ahead = c.ahead[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// encrypt starts TLS at the client's request.
func (h *Handshake) encrypt(ctx context.Context, offer Offer) error {
	l := h.client
	socket := &tlsSocket{Conn: l.Net, ahead: slices.Clone(l.Unread())} // bytes after the request belong to TLS
	l.Discard()
	nc := tls.Server(socket, offer.TLS)
	// The handshake needs a large stack, which the session's own goroutine would keep.
	done := make(chan error, 1)
	go func() { done <- nc.HandshakeContext(ctx) }()
	if err := <-done; err != nil {
		return fmt.Errorf("TLS with the client: %w", err)
	}
	cert := socket.shown
	if cert == nil {
		var err error
		if cert, err = offer.TLS.GetCertificate(&tls.ClientHelloInfo{}); err != nil {
			return fmt.Errorf("certificate of a resumed TLS session: %w", err)
		}
	}
	print := sha256.Sum256(cert.Certificate[0])
	h.fingerprint = print[:]
	offer.OnTLS()
	h.mu.Lock()
	defer h.mu.Unlock()
	l.Net = nc
	return nil
}

// Encrypted reports whether the client has started TLS.
func (h *Handshake) Encrypted() bool { return h.fingerprint != nil }
