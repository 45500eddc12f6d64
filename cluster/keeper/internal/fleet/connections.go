package fleet

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Connections holds the command connections of proxies and agents, which carry the leader's orders. Orders go only to the
// process that has the name (see [Names]).
type Connections struct {
	log   hclog.Logger
	names *Names

	mu   sync.Mutex                        // no other lock is taken while it is held
	open map[name]map[string]*wire.Invoker // by incarnation
	// replaced are the connections that stay open beside a newer one. One of them carries the orders again if that one closes
	// first, because the process may never have got the answer to its Hello.
	replaced []*wire.Invoker
}

// ProxyKey identifies a proxy across clusters.
func ProxyKey(cluster, id string) string { return cluster + "/" + id }

// Connected is called after Hello. It registers a proxy's or agent's command connection, which carries orders. A process's
// newer connection replaces its older one.
func (c *Connections) Connected(inv *wire.Invoker) {
	who := inv.Principal()
	if who.ConnectionType != wire.ConnectionCommand || who.Role != api.RoleProxy && who.Role != api.RoleAgent {
		return
	}
	c.mu.Lock()
	processes := c.open[nameOf(who)]
	if processes == nil {
		processes = map[string]*wire.Invoker{}
		c.open[nameOf(who)] = processes
	}
	older := processes[who.Hello.Incarnation]
	if older != nil && older.Principal().Order > who.Order {
		older, inv = inv, older
	}
	processes[who.Hello.Incarnation] = inv
	// A process with a new certificate or a better route closes its older connection itself, after the orders in flight.
	replaces := older != nil && older != inv
	overlaps := replaces && (keyOf(older) != keyOf(inv) || inv.Principal().Hello.Overlaps)
	if overlaps {
		c.replaced = append(c.replaced, older)
	}
	c.mu.Unlock()
	if replaces && !overlaps {
		c.log.Info("the newer of two connections takes over", "role", who.Role, "id", who.ID, "replaced", older.RemoteAddr())
		older.Stop(errors.New("the same process connected again"))
	}
}

// keyOf returns the key that proves a connection, or "" for a plain one.
func keyOf(inv *wire.Invoker) string {
	if id := inv.Principal().Identity; id != nil {
		return id.Key
	}
	return ""
}

// Closed is called when a connection that said Hello is over.
func (c *Connections) Closed(inv *wire.Invoker) {
	who := inv.Principal()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replaced = slices.DeleteFunc(c.replaced, func(older *wire.Invoker) bool { return older == inv })
	processes := c.open[nameOf(who)]
	if processes[who.Hello.Incarnation] != inv {
		return
	}
	for i, older := range slices.Backward(c.replaced) {
		if p := older.Principal(); nameOf(p) == nameOf(who) && p.Hello.Incarnation == who.Hello.Incarnation {
			processes[who.Hello.Incarnation] = older
			c.replaced = slices.Delete(c.replaced, i, i+1)
			return
		}
	}
	delete(processes, who.Hello.Incarnation)
	if len(processes) == 0 {
		delete(c.open, nameOf(who))
	}
}

// of returns one process's connection, or nil.
func (c *Connections) of(p claimant) *wire.Invoker {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[p.name][p.incarnation]
}

// to returns the connection of a name's holder, or nil. A name without a holder has its oldest connection.
func (c *Connections) to(n name) (found *wire.Invoker) {
	if h := c.names.holderOf(n); h.incarnation != "" {
		return c.of(claimant{n, h.incarnation})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, inv := range c.open[n] {
		if found == nil || inv.Principal().Order < found.Principal().Order {
			found = inv
		}
	}
	return found
}

// toProxy returns the connection of the process that a row stands for, or nil.
func (c *Connections) toProxy(p *fsm.Proxy) *wire.Invoker {
	n := name{api.RoleProxy, p.Cluster, p.Name()}
	if p.IsInstance() {
		return c.of(claimant{n, p.Incarnation})
	}
	return c.to(n)
}

// order calls a process over its connection, which may be nil. key is how errors name the process.
func (c *Connections) order(ctx context.Context, inv *wire.Invoker, key, order string, meta wire.Meta, body, answer any) error {
	var route wire.InvokeRoute // it words the error for a missing connection
	if inv != nil {
		route.Register(key, inv)
	}
	return rpc.Call(ctx, rpc.To(route.Call, key), order, meta, body, answer)
}

// HasProxy reports whether a proxy is connected. A connection proves nothing: its host may be gone.
func (c *Connections) HasProxy(p *fsm.Proxy) bool {
	return c.toProxy(p) != nil
}

// HasAgent is HasProxy for the agent of a datasource.
func (c *Connections) HasAgent(address string) bool {
	return c.to(name{role: api.RoleAgent, id: address}) != nil
}

// OrderProxy calls a proxy until ctx ends. answer may be nil. Without a connection the error is NetConnect.
func (c *Connections) OrderProxy(ctx context.Context, p *fsm.Proxy, order string, meta wire.Meta, body, answer any) error {
	return c.order(ctx, c.toProxy(p), ProxyKey(p.Cluster, p.ID), order, meta, body, answer)
}

// OrderAgent is OrderProxy for the agent of a datasource.
func (c *Connections) OrderAgent(ctx context.Context, address, order string, meta wire.Meta, body, answer any) error {
	return c.order(ctx, c.to(name{role: api.RoleAgent, id: address}), address, order, meta, body, answer)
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
