package backend

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// serverTLS completes a host group's configuration for one of its servers.
func serverTLS(cfg *tls.Config, address string) *tls.Config {
	cfg = cfg.Clone()
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(address)
	}
	// Without a CA the server proves its certificate at the end of the login (Authentication.checkProof).
	cfg.InsecureSkipVerify = cfg.RootCAs == nil
	return cfg
}

// encryptTo starts TLS with a server and returns the SHA-256 of its certificate.
func encryptTo(ctx context.Context, l *link.Link, cfg *tls.Config) ([]byte, error) {
	if len(l.Unread()) > 0 {
		return nil, fmt.Errorf("%w: the server sent data before TLS", ErrUntrusted)
	}
	nc := tls.Client(l.Net, cfg)
	if err := nc.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("TLS with the server: %w", err)
	}
	l.Net = nc
	print := sha256.Sum256(nc.ConnectionState().PeerCertificates[0].Raw)
	return print[:], nil
}
