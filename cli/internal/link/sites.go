package link

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// OtherSites returns a keeper's client for CallAt to the keepers of other fleets. Its times suit a link between continents.
func (n Network) OtherSites(c Caller) (*transport.Client, error) {
	return transport.NewClient(transport.ClientConfig{
		Endpoints: c.Keepers, Hello: api.HelloRequest{Role: api.RoleClient, ID: "site"}, MaxConns: 256,
		Dial:        func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address) },
		TLS:         &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}, // the pair's key seals each call and answer
		DialTimeout: 3 * time.Second, Invoker: wire.Config{PingInterval: time.Second, PingTimeout: 2 * time.Second},
	})
}
