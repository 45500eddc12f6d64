package backend

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"sync"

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

// choseP256 holds the servers, by name and version, that have chosen the curve P-256, as MySQL does. Go's first key is for another curve
// unless that is left out, and the server's request for a second key takes a round trip.
var choseP256 sync.Map

// encryptTo starts TLS with a server and returns the SHA-256 of its certificate. cfg comes from serverTLS.
func encryptTo(ctx context.Context, l *link.Link, cfg *tls.Config, version string) ([]byte, error) {
	if len(l.Unread()) > 0 {
		return nil, fmt.Errorf("%w: the server sent data before TLS", ErrUntrusted)
	}
	server := [2]string{cfg.ServerName, version}
	if _, chose := choseP256.Load(server); chose && cfg.CurvePreferences == nil {
		cfg.CurvePreferences = []tls.CurveID{tls.CurveP256, tls.CurveP384, tls.CurveP521}
	}
	nc := tls.Client(l.Net, cfg)
	if err := nc.HandshakeContext(ctx); err != nil {
		choseP256.Delete(server)
		return nil, fmt.Errorf("TLS with the server: %w", err)
	}
	if nc.ConnectionState().CurveID == tls.CurveP256 {
		choseP256.Store(server, true)
	}
	l.Net = nc
	print := sha256.Sum256(nc.ConnectionState().PeerCertificates[0].Raw)
	return print[:], nil
}
