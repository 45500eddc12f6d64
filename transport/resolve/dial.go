package resolve

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"
)

// headStart is how long one address of a name is tried before the next is tried beside it.
const headStart = 300 * time.Millisecond

// Dialer is a net.Dialer that outlasts a failure of DNS. The zero value is ready.
type Dialer struct {
	Net net.Dialer // connects to each address; its Timeout includes the lookup, and its Resolver is not used
	// Proves says that the caller checks the peer's identity before it sends any data. The last good addresses then serve
	// without a limit. Otherwise they serve for five minutes after DNS gave them, and not if DNS says "no such host".
	Proves bool
	// Again is the pause after which an unanswered connection attempt gets another beside it; 0: the kernel repeats the SYN.
	Again time.Duration
	// Secret keeps the name out of [Failing].
	Secret bool
}

// Route is how a name was reached. It is zero for an IP address or a Unix socket.
type Route struct {
	Address string        // the IP address that took the connection, and the port
	Failure *net.DNSError // as in Answer
}

// DialContext is Dial without the route.
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, _, err := d.Dial(ctx, network, address)
	return conn, err
}

// Dial connects like net.Dialer.DialContext, and returns the same types of connection.
func (d Dialer) Dial(ctx context.Context, network, address string) (net.Conn, Route, error) {
	host, port, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || host == "" || strings.HasPrefix(network, "unix") {
		conn, err := d.connect(ctx, network, address)
		return conn, Route{}, err
	}
	ctx, cancel := d.bound(ctx)
	defer cancel()
	names := shared
	if d.Secret {
		names = unlisted
	}
	answer, err := names.lookup(ctx, host, d.Proves)
	if err != nil {
		return nil, Route{}, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	conn, err := d.first(ctx, network, answer.Addrs, port)
	switch {
	case err == nil:
		return conn, Route{Address: conn.RemoteAddr().String(), Failure: answer.Failure}, nil
	case answer.Failure != nil:
		err = fmt.Errorf("the name %s does not resolve, and at its last good address: %w", host, err)
	}
	return nil, Route{}, err
}

// DialTLS connects like tls.Dialer.DialContext. config may be nil. The certificate is the proof, so Proves is implied.
func (d Dialer) DialTLS(ctx context.Context, network, address string, config *tls.Config) (net.Conn, error) {
	ctx, cancel := d.bound(ctx)
	defer cancel()
	d.Proves = true
	conn, err := d.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if config = cmp.Or(config.Clone(), &tls.Config{}); config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address) // it was dialled, so it splits
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // err is the failure to report
		return nil, err
	}
	return secure, nil
}

func (d Dialer) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if d.Net.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, d.Net.Timeout)
}

// first returns a connection to the address that answers first, or the first address's error.
func (d Dialer) first(ctx context.Context, network string, addrs []netip.Addr, port string) (net.Conn, error) {
	address := net.JoinHostPort(addrs[0].String(), port)
	if len(addrs) == 1 {
		return d.connect(ctx, network, address)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed, rest := make(chan struct{}), make(chan net.Conn)
	go func() {
		defer close(rest)
		select {
		case <-ctx.Done():
			return
		case <-failed:
		case <-time.After(headStart):
		}
		if conn, err := d.first(ctx, network, addrs[1:], port); err == nil {
			cancel()
			rest <- conn
		}
	}()
	conn, err := d.connect(ctx, network, address)
	if err == nil {
		cancel()
	} else {
		close(failed)
	}
	if other := <-rest; other != nil && err != nil {
		return other, nil
	} else if other != nil {
		_ = other.Close() // nothing was sent
	}
	return conn, err
}
