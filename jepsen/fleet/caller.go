package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// fleetTrust is what `zeroctl trust init` made, and the identities that the fleet has signed for tests.
type fleetTrust struct {
	once  sync.Once
	err   error // of once
	begun atomic.Bool

	mu      sync.Mutex
	holders map[string]*trust.Holder // by identity, so that one name has one key
}

// Identity returns credentials of any role, for a test that plays a caller itself. The fleet signs them with the CA in the keepers'
// join file.
func (f *Fleet) Identity(id api.Identity) (*trust.Holder, error) {
	f.trust.mu.Lock()
	defer f.trust.mu.Unlock()
	name := fmt.Sprintf("%+v", id)
	if f.trust.holders[name] == nil {
		holder, err := f.sign(id)
		if err != nil {
			return nil, fmt.Errorf("make an identity for %s %s: %w", id.Role, id.Name, err)
		}
		f.trust.holders[name] = holder
	}
	return f.trust.holders[name], nil
}

func (f *Fleet) sign(id api.Identity) (*trust.Holder, error) {
	file, err := f.FirstJoinFile(f.closing, "zerokeeper")
	if err != nil {
		return nil, err
	}
	join, err := trust.LoadJoin(file)
	if err != nil {
		return nil, err
	}
	return join.Authority().Issue(id)
}

// NewClient is transport.NewClient for a test. In a closed fleet the client proves exactly what its Hello claims.
// Without Endpoints the client calls the fleet's keepers.
func (f *Fleet) NewClient(cfg transport.ClientConfig) (*transport.Client, error) {
	if cfg.Endpoints == nil {
		cfg.Endpoints = strings.Split(f.KeeperAddrs(), ",")
	}
	if f.Closed() {
		holder, err := f.Identity(claimOf(cfg.Hello))
		if err != nil {
			return nil, err
		}
		cfg.Dial = DialAs(holder, cfg.Dial)
	}
	return transport.NewClient(cfg)
}

func claimOf(hello api.HelloRequest) api.Identity {
	id := api.Identity{Role: hello.Role, Name: hello.ID}
	switch hello.Role {
	case api.RoleProxy:
		id.Cluster = hello.Cluster
	case api.RoleAgent:
		id.Datasource = hello.Address
	case api.RoleClient:
		id.Prefixes = []string{""} // every section
	}
	return id
}

// Dialer is the Dial of a transport.ClientConfig.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// DialAs returns a dialer that shows the holder's certificate to a keeper or an agent. A nil dial stands for TCP.
func DialAs(holder *trust.Holder, dial Dialer) Dialer {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		secured, _, err := holder.Client(ctx, conn, api.RoleKeeper, api.RoleAgent)
		if err != nil {
			return nil, err
		}
		return secured, nil
	}
}

// Dial connects to a keeper for op 0. In a closed fleet the connection is under TLS, as an operator.
func (f *Fleet) Dial(ctx context.Context, address string) (net.Conn, error) {
	if !f.Closed() {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	holder, err := f.Identity(api.Identity{Role: api.RoleOperator, Name: "sections"})
	if err != nil {
		return nil, err
	}
	return DialAs(holder, nil)(ctx, "tcp", address)
}

// AllowPlain lets every address use op 0 and Zabbix without TLS on the keepers' port. An open fleet allows both already.
// AllowPlain returns once every keeper has the rule.
func (f *Fleet) AllowPlain(ctx context.Context) error {
	if !f.Closed() {
		return nil
	}
	client, err := f.NewClient(transport.ClientConfig{Hello: api.HelloRequest{Role: api.RoleOperator, ID: "sections"}})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, zeroctlTimeout)
	defer cancel()
	request := api.AllowRequest{Add: []api.PlainSections{{From: "0.0.0.0/0"}}, Zabbix: new(true)}
	if err = rpc.Call(ctx, client.Call, api.TrustAllow, nil, request, nil); err == nil {
		err = testkit.Poll(ctx, readyInterval, func(ctx context.Context) error { return keepersHoldRoster(ctx, client) })
	}
	if err = errors.Join(err, client.Close()); err != nil {
		return fmt.Errorf("allow plain callers: %w", err)
	}
	return nil
}

func keepersHoldRoster(ctx context.Context, client *transport.Client) error {
	var status api.TrustStatusAnswer
	if err := rpc.Call(ctx, client.Query, api.TrustStatus, nil, struct{}{}, &status); err != nil {
		return err
	}
	for _, k := range status.Keepers {
		if k.Holds < status.Version {
			return fmt.Errorf("%s holds roster %d, and not %d: %s", k.Name, k.Holds, status.Version, k.Error)
		}
	}
	return nil
}
