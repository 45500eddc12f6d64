package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/wire"
)

// ALPN marks a TLS connection that is meant for the node itself.
const ALPN = "zero-tunnel"

// FleetALPN, offered beside another name, asks a node for its certificate of the fleet. A node without one shows its own key.
const FleetALPN = "zero-fleet"

const dialTimeout = 5 * time.Second

// ErrFingerprint means that a node showed an unexpected key.
var ErrFingerprint = errors.New("the node's fingerprint is not trusted")

// TLS returns a configuration that accepts a node with one of the fingerprints.
// Without fingerprints it accepts every node, for trust on first use.
func TLS(fingerprints ...string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{ALPN},
		InsecureSkipVerify: true, // the fingerprint replaces the chain and the name
		VerifyConnection: func(state tls.ConnectionState) error {
			if shown := auth.PeerFingerprint(state); len(fingerprints) > 0 && !slices.Contains(fingerprints, shown) {
				return fmt.Errorf("%w: %s", ErrFingerprint, shown)
			}
			return nil
		},
	}
}

// Dial opens a command tunnel and returns it with the node's fingerprint. The caller runs [wire.Invoker.Serve].
func Dial(ctx context.Context, address string, trust *tls.Config, cfg wire.Config) (*wire.Invoker, string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := resolve.Dialer{Proves: true}.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, "", fmt.Errorf("connect to node %s: %w", address, err)
	}
	return Over(ctx, conn, address, trust, cfg)
}

// Over is [Dial] on a connection that already leads to the node at address. It closes conn on failure.
func Over(ctx context.Context, conn net.Conn, address string, trust *tls.Config, cfg wire.Config) (*wire.Invoker, string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if trust = trust.Clone(); trust.ServerName == "" {
		trust.ServerName, _, _ = net.SplitHostPort(address) // a load balancer may route by it
	}
	secure := tls.Client(conn, trust)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, "", fmt.Errorf("connect to node %s: %w", address, err)
	}
	inv, err := NewInvoker(secure, cfg)
	if err != nil {
		return nil, "", errors.Join(err, conn.Close())
	}
	return inv, auth.PeerFingerprint(secure.ConnectionState()), nil
}

// Secure is a [tls.Conn] or a wrapper of one.
type Secure interface {
	net.Conn
	NetConn() net.Conn
}

// NewInvoker makes either end of a command tunnel. Stopping the invoker never waits for the peer.
func NewInvoker(conn Secure, cfg wire.Config) (*wire.Invoker, error) {
	return wire.NewInvoker(abrupt{conn}, wire.Principal{Remote: conn.RemoteAddr()}, cfg)
}

// abrupt closes without the TLS alert, which can block for seconds when the peer does not read.
type abrupt struct{ Secure }

// Close closes the socket.
func (c abrupt) Close() error { return c.NetConn().Close() }
