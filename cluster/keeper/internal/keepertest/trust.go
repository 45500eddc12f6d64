package keepertest

import (
	"context"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

type dialer = func(ctx context.Context, address string) (transport.Dialled, error)

// proving gives a Hello the identity of the caller's certificate.
func proving(holder *trust.Holder, next transport.HelloHandler) transport.HelloHandler {
	return func(ctx context.Context, caller wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
		if caller.TLS != nil && len(caller.TLS.PeerCertificates) > 0 {
			id, err := holder.Peer(caller.TLS)
			if err != nil {
				return caller, nil, err
			}
			caller.Identity = &id
		}
		return next(ctx, caller, req)
	}
}

// dialAs uses TLS once the holder has an identity. While the holder's mode is open, it falls back to plain.
func dialAs(holder *trust.Holder) dialer {
	if holder == nil {
		return nil
	}
	return func(ctx context.Context, address string) (transport.Dialled, error) {
		conn, err := simnet.Dial(ctx, address)
		if _, proved := holder.Identity(); err != nil || !proved {
			return transport.Dialled{Conn: conn}, err
		}
		secured, peer, err := holder.Client(ctx, conn, api.RoleKeeper)
		if err != nil && holder.Mode() == api.TrustOpen {
			conn, err = simnet.Dial(ctx, address)
			return transport.Dialled{Conn: conn}, err
		}
		return transport.Dialled{Conn: secured, Peer: &peer}, err
	}
}

func (g *Group) addresses() (list []string) {
	for _, m := range g.Members {
		list = append(list, m.Address)
	}
	return list
}

// ClientAs returns a client of all members that shows the holder's certificate. With nil it speaks plain.
func (g *Group) ClientAs(holder *trust.Holder, hello api.HelloRequest) *transport.Client {
	return client(g.t, holder, hello, g.addresses()...)
}

// Stranger returns a client that knows the keepers by a join file, and has no certificate.
func (g *Group) Stranger(join *trust.Join, hello api.HelloRequest) *transport.Client {
	return clientOver(g.t, func(ctx context.Context, address string) (transport.Dialled, error) {
		conn, err := simnet.Dial(ctx, address)
		if err != nil {
			return transport.Dialled{}, err
		}
		secured, err := trust.New().Pinned(ctx, conn, join)
		return transport.Dialled{Conn: secured}, err
	}, hello, g.addresses())
}
