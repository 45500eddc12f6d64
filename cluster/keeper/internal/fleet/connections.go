package fleet

import (
	"context"
	"errors"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Connections holds the command connections of proxies and agents, which carry the leader's orders.
type Connections struct {
	log     hclog.Logger
	proxies wire.InvokeRoute // by ProxyKey
	agents  wire.InvokeRoute // by datasource address
}

// ProxyKey identifies a proxy across clusters.
func ProxyKey(cluster, id string) string { return cluster + "/" + id }

// Connected is called after Hello. It registers a proxy's or agent's command connection, which carries orders. A newer
// connection replaces the older one.
func (c *Connections) Connected(inv *wire.Invoker) {
	who := inv.Principal()
	if who.ConnectionType != wire.ConnectionCommand {
		return
	}
	var replaced *wire.Invoker
	switch who.Role {
	case api.RoleProxy:
		replaced = c.proxies.Register(ProxyKey(who.Hello.Cluster, who.ID), inv)
	case api.RoleAgent:
		replaced = c.agents.Register(who.Hello.Address, inv)
	}
	if replaced != nil {
		c.log.Info("the newer of two connections takes over", "role", who.Role, "id", who.ID, "replaced", replaced.RemoteAddr())
		replaced.Stop(errors.New("the same id connected again"))
	}
}

// Closed is called when a connection that said Hello is over.
func (c *Connections) Closed(inv *wire.Invoker) {
	switch who := inv.Principal(); who.Role {
	case api.RoleProxy:
		c.proxies.Remove(ProxyKey(who.Hello.Cluster, who.ID), inv)
	case api.RoleAgent:
		c.agents.Remove(who.Hello.Address, inv)
	}
}

// HasProxy reports whether a proxy is connected. A connection proves nothing: its host may be gone.
func (c *Connections) HasProxy(p *fsm.Proxy) bool {
	_, ok := c.proxies.Get(ProxyKey(p.Cluster, p.ID))
	return ok
}

// HasAgent is HasProxy for the agent of a datasource.
func (c *Connections) HasAgent(address string) bool {
	_, ok := c.agents.Get(address)
	return ok
}

// OrderProxy calls a proxy until ctx ends. answer may be nil. Without a connection the error is NetConnect.
func (c *Connections) OrderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body, answer any) error {
	return rpc.Call(ctx, rpc.To(c.proxies.Call, ProxyKey(p.Cluster, p.ID)), name, meta, body, answer)
}

// OrderAgent is OrderProxy for the agent of a datasource.
func (c *Connections) OrderAgent(ctx context.Context, address, name string, meta wire.Meta, body, answer any) error {
	return rpc.Call(ctx, rpc.To(c.agents.Call, address), name, meta, body, answer)
}

// Refused reports whether an order's error is permanent. A missing connection, a timeout or an unknown outcome deserves a retry (R9).
func Refused(err error) bool {
	code, _ := api.CodeOf(err)
	switch code {
	case api.NetConnect, api.Deadline, api.OutcomeUnknown, api.Busy, api.NotReady, api.Cancelled, api.PromiseAlive:
		return false
	}
	return true
}
