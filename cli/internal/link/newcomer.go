package link

import (
	"context"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/trust"
)

// Newcomer returns a client for a host without an identity. It talks only to keepers under the token's CA.
func (n Network) Newcomer(c Caller, token *trust.Join) (*transport.Client, error) {
	cfg := n.config(c)
	cfg.DialPeer = func(ctx context.Context, address string) (transport.Dialled, error) {
		conn, err := n.Dial(ctx, address)
		if err != nil {
			return transport.Dialled{}, err
		}
		secured, err := trust.New().Pinned(ctx, conn, token)
		if err != nil {
			return transport.Dialled{}, explainHandshake(err)
		}
		return transport.Dialled{Conn: secured}, nil
	}
	return transport.NewClient(cfg)
}
