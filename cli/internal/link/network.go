package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/trust"
)

// serviceALPN repeats ServiceALPN of proxy/ingress, which builds only for Linux.
const serviceALPN = "zero-service"

// dialAgain bounds how long a dial goes on after the network has stopped dropping packets, apart from its round trips.
const dialAgain = 100 * time.Millisecond

// Network is how one program reaches the others and lets them in. The zero value uses plain TCP.
type Network struct {
	// Relays maps an address to the one that is dialled in its place. Only builds for tests set it.
	Relays map[string]string
	// Trust proves this program and judges its peers. Without an identity the links are plain. A daemon sets it with OpenTrust.
	Trust *trust.Holder
	// Recalled are the addresses at which zeroctl remembers a keeper. That keeper may have been removed since.
	Recalled []string
	// Restrict, if not nil, limits a port to some of the host's addresses.
	Restrict func(address string, ln net.Listener) net.Listener

	sources sources
	member  *member
	// relay replaces TCP with a connection that a follower passes on to the leader. It may be nil.
	relay func(context.Context) (net.Conn, error)
}

// Dial connects to a keeper's or an agent's port with bare TCP. ctx bounds the attempt, and not the connection.
// The caller checks who answers, because the last good address serves while DNS fails.
func (n Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	d, err := n.dialPlain(ctx, address, true)
	return d.Conn, err
}

// Itself returns a Network that reaches the program's own advertised address at its port. A host behind NAT may have no route to that address.
func (n Network) Itself(advertised string, port net.Addr) Network {
	local := *port.(*net.TCPAddr)
	if local.IP.IsUnspecified() {
		local.IP = net.IPv4(127, 0, 0, 1)
	}
	relays := map[string]string{advertised: local.String()}
	maps.Copy(relays, n.Relays)
	n.Relays = relays
	return n
}

// dialPlain connects with bare TCP. proves is that of resolve.Dialer.
func (n Network) dialPlain(ctx context.Context, address string, proves bool) (transport.Dialled, error) {
	if n.relay != nil {
		conn, err := n.relay(ctx)
		return transport.Dialled{Conn: conn}, err
	}
	conn, route, err := resolve.Dialer{Proves: proves, Again: dialAgain}.Dial(ctx, "tcp", cmp.Or(n.Relays[address], address))
	return transport.Dialled{Conn: conn, Remembered: route.Failure != nil}, err
}

// DialFramePort connects to a proxy as a client of a service. The connection is bare, so that the kernel can relay it.
func (n Network) DialFramePort(ctx context.Context, address string) (*net.TCPConn, error) {
	d, err := n.dialPlain(ctx, address, false)
	if err != nil {
		return nil, err
	}
	return d.Conn.(*net.TCPConn), nil
}

// SecureFramePort starts TLS on a connection of DialFramePort, and checks that a node of the fleet answers.
// It shows no certificate, because a service knows its clients by their tokens.
func (n Network) SecureFramePort(ctx context.Context, conn *net.TCPConn) (*tls.Conn, error) {
	n.Trust.Reread()
	config := n.Trust.ClientTLS(api.RoleNode)
	config.NextProtos = []string{serviceALPN}
	secure := tls.Client(relay.Direct(conn), config)
	return secure, explainHandshake(secure.HandshakeContext(ctx))
}
