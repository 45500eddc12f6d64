package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrNoTLS means that a port did not answer a TLS handshake, and that this program may not fall back to plain.
var ErrNoTLS = errors.New("the port offers no TLS, and this program does not fall back to plain")

// DialAs connects to a program of that role. The connection is a proved *tls.Conn if this program has an identity, and else plain.
// Only a daemon of an open fleet falls back to plain. An *api.Error refuses the peer. A daemon that speaks only TLS waits for its enrolment.
func (n Network) DialAs(ctx context.Context, address, wantRole string) (net.Conn, error) {
	d, err := n.dialAs(ctx, address, wantRole, false)
	return d.Conn, err
}

// Peer returns who is at the other end of a dialled or accepted connection. The code is PlainRefused for a plain connection.
func (n Network) Peer(conn net.Conn) (api.Identity, error) {
	return n.Trust.Peer(transport.TLSState(conn))
}

// dialAs is DialAs. checksCluster says that the caller compares the peer's cluster id on a plain connection.
func (n Network) dialAs(ctx context.Context, address, wantRole string, checksCluster bool) (transport.Dialled, error) {
	// The enrolment logs its own failures. A code here would make every first start warn of a refused link.
	if n.await(ctx, func() (bool, error) { _, has := n.Trust.Identity(); return has || !n.member.awaitsIdentity(), nil }) != nil {
		return transport.Dialled{}, fmt.Errorf("this program speaks only TLS, and has not yet enrolled with %s", n.member.joinFile)
	}
	_, enrolled := n.Trust.Identity()
	if enrolled {
		d, err := n.dialProved(ctx, address, wantRole)
		if err == nil || !n.fallsBack() || errors.Is(err, errRefused) {
			return d, err
		}
		if code, _ := api.CodeOf(err); code == api.ForeignIdentity {
			n.member.warn("a peer's certificate is refused; the link stays plain while the fleet is open", err, "address", address)
		}
	}
	d, err := n.dialPlain(ctx, address, checksCluster)
	if err != nil || n.member == nil {
		return d, err
	}
	d.Outdated = func(ctx context.Context) error {
		return n.await(ctx, func() (bool, error) { return n.outgrown(enrolled), nil })
	}
	return d, nil
}

// outgrown reports whether a plain connection must give way to TLS. tried says that it is a fallback from TLS.
func (n Network) outgrown(tried bool) bool {
	_, enrolled := n.Trust.Identity()
	return enrolled && (!tried || !n.fallsBack())
}

// fallsBack reports whether a failed handshake may be followed by a plain connection. The keepers get their join files one after
// the other, and a wrong file must not cut a keeper off.
func (n Network) fallsBack() bool { return n.member != nil && n.Trust.Mode() == api.TrustOpen }

// dialProved never gives a plain connection.
func (n Network) dialProved(ctx context.Context, address, wantRole string) (transport.Dialled, error) {
	n.Trust.Reread()
	own, _ := n.Trust.Identity()
	conn, err := n.Dial(ctx, address)
	if err != nil {
		return transport.Dialled{}, err
	}
	secured, peer, err := n.Trust.Client(ctx, conn, wantRole)
	if err != nil {
		return transport.Dialled{}, explainHandshake(err)
	}
	return transport.Dialled{Conn: secured, Peer: &peer, Outdated: func(ctx context.Context) error {
		return n.await(ctx, func() (bool, error) {
			now, _ := n.Trust.Identity()
			return now.Key != own.Key, n.Trust.Check(peer)
		})
	}}, nil
}

// explainHandshake names the likely cause of a handshake that the port ended. Only an alert is a certain refusal:
// a port that stops closes its connections just as a release without TLS does.
func explainHandshake(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		refusal := api.Errorf(api.PlainRefused, "the program there has no identity (%v): give it its join file, or check the address", op.Err)
		return fmt.Errorf("%w: %w", ErrNoTLS, refusal)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, errReset) {
		return fmt.Errorf("%w: it closed the connection, so it is stopping, or must be upgraded and given a join file: %w", ErrNoTLS, err)
	}
	return err
}

// await checks a condition at each change of the credentials, until it holds or fails, or ctx ends.
func (n Network) await(ctx context.Context, holds func() (bool, error)) error {
	for {
		changed := n.Trust.Changed()
		if done, err := holds(); done || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
