package link

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Caller describes the program that opens a link.
type Caller struct {
	Keepers  []string         // host:port, at least one
	Hello    api.HelloRequest // at least Role and ID
	MaxConns int              // 0: the default of transport.ClientConfig
	Logger   hclog.Logger     // nil: quiet

	// PlainHello introduces the caller on a connection without TLS; nil: Hello.
	PlainHello *api.HelloRequest
	// Admitted reports whether the keepers list this process under its name. KeepTrust renews nothing until then, because
	// the new key of a copied host would lock the original out. It is nil if Hello has an incarnation, which the leader checks.
	Admitted func() bool
}

// An agent or a proxy pings after pingInterval of silence, and drops the keeper after a further pingTimeout.
// Another keeper may lead by then.
const (
	pingInterval = 250 * time.Millisecond
	pingTimeout  = 500 * time.Millisecond
)

// Keepers returns a client for requests to the keepers. It connects with the first request.
func (n Network) Keepers(c Caller) (*transport.Client, error) {
	cfg := n.config(c)
	cfg.DialPeer = func(ctx context.Context, address string) (transport.Dialled, error) {
		d, err := n.dialKeeper(ctx, address)
		return n.whileNamed(address, d), err
	}
	if c.Hello.Role != api.RoleKeeper { // Raft is not relayed, so a keeper must see which others it cannot reach
		cfg.DialOver = n.dialKeeperOver
	}
	return transport.NewClient(cfg)
}

// Leader returns a client that follows the leader. redialMost is the longest pause between two tries to reach it.
// orders serves the leader's requests; nil serves none.
func (n Network) Leader(c Caller, redialMost time.Duration, orders wire.Handler) (*transport.Client, error) {
	cfg := n.config(c)
	cfg.Handler, cfg.BackoffMax, cfg.DialOver = orders, redialMost, n.dialKeeperOver
	cfg.Invoker = wire.Config{PingInterval: pingInterval, PingTimeout: pingTimeout}
	return transport.NewClient(cfg)
}

func (n Network) config(c Caller) transport.ClientConfig {
	return transport.ClientConfig{
		Endpoints: c.Keepers, Hello: c.Hello, PlainHello: c.PlainHello, MaxConns: c.MaxConns, Logger: c.Logger, DialPeer: n.dialKeeper,
		Dial:    func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address) },
		Members: func() []string { return n.members(c) },
	}
}

func (n Network) dialKeeperOver(ctx context.Context, address string, relay func(context.Context) (net.Conn, error)) (transport.Dialled, error) {
	n.relay = relay
	return n.dialKeeper(ctx, address)
}

func (n Network) dialKeeper(ctx context.Context, address string) (transport.Dialled, error) {
	return n.dialAs(ctx, address, api.RoleKeeper, true)
}
