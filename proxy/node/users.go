package node

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
)

const (
	// connectRate is how many auth codes one source may show in a minute.
	connectRate = 60
	// userPrefix and a client's id name the transfer of that client's users. No stored transfer has a colon.
	userPrefix = "user:"
)

// user is a command tunnel that has shown a client's auth code.
type user struct {
	terminal, connection string
	key                  []byte
	target               string          // the client's id
	ctx                  context.Context // ends with the tunnel
	cancel               context.CancelFunc
}

// connect admits a user. The keepers judge the code, so that all nodes share one count of wrong ones.
func (c *command) connect(ctx context.Context, req *rpc.Request[tunnel.ConnectRequest]) (*tunnel.ConnectAnswer, error) {
	n, source := c.node, c.socket.Source()
	switch {
	case c.terminal != "":
		return nil, api.Errorf(api.BadRequest, "a tunnel carries one client or one user: open another tunnel")
	case !slices.ContainsFunc(n.cfg.Visitors.ConnectFrom, func(p netip.Prefix) bool { return p.Contains(source.Addr().WithZone("")) }):
		return nil, api.Errorf(api.Forbidden, "node %s takes no auth code from %s: its --connect-from lacks that address", n.cfg.ID, source.Addr())
	case !n.guessers.take(sourceKey(source.Addr()), time.Now()):
		return nil, api.Errorf(api.RateLimited, "too many auth codes from %s: wait a minute, or keep one admission with --listen", source.Addr())
	}
	if _, err := n.accepting(); err != nil {
		return nil, err
	}
	c.deadline.Reset(writeTimeout + strangerTime)
	var admitted api.TunnelConnectAnswer
	request := api.TunnelConnectRequest{NodeID: n.cfg.ID, TunnelID: req.Body.TunnelID, Proof: req.Body.Proof}
	if err := n.dir.Write(ctx, api.TunnelConnect, request, &admitted); err != nil {
		return nil, err
	}
	u := &user{terminal: userPrefix + strings.ToLower(rand.Text()[:16]), connection: rand.Text(), key: []byte(rand.Text()), target: admitted.ClientID}
	u.ctx, u.cancel = context.WithCancel(n.ctx)
	n.users.Store(u.terminal, u)
	c.terminal, c.user = u.terminal, u
	c.trusted.Store(true)
	c.socket.Established()
	c.deadline.Stop()
	n.log.Info("a user has shown an auth code", "tunnel", req.Body.TunnelID, "source", source, "terminal", u.terminal)
	return &tunnel.ConnectAnswer{TerminalID: u.terminal, ConnectionID: u.connection, Key: u.key, Voucher: admitted.Voucher, Nodes: n.nodeList()}, nil
}

// dismiss stops a user's new streams.
func (n *Node) dismiss(u *user) {
	n.users.Delete(u.terminal)
	u.cancel()
}

// userOf returns the user that a hello names, or nil.
func (n *Node) userOf(hello tunnel.Hello) *user {
	if u, ok := n.users.Load(hello.TerminalID); ok && u.(*user).connection == hello.ConnectionID {
		return u.(*user)
	}
	return nil
}

// usersTransfer is the transfer that carries a client's users, or nil for a nil client. As with socks5, each stream names its target.
func usersTransfer(c *api.TunnelClient) *api.Transfer {
	if c == nil {
		return nil
	}
	spec := api.TransferSpec{ID: userPrefix + c.ClientID, Kind: api.TransferSOCKS5, TargetTunnelID: c.TunnelID}
	return &api.Transfer{TransferSpec: spec, TargetClientID: c.ClientID}
}

// permitUser returns the flow and the header for a user's stream. Of the user's own header, only the address counts.
func (n *Node) permitUser(from *caller, address string) (f *flow, open tunnel.Open, err error) {
	u, source := from.user, from.socket.Source()
	if from.plain {
		return nil, open, refusal(stream.Forbidden, "a user needs TLS")
	}
	if u.ctx.Err() != nil || n.draining() && len(n.others()) > 0 {
		return nil, open, refusal(stream.Moved, "node %s no longer serves this user", n.cfg.ID)
	}
	id, err := ruling(n.dir.TransfersOf(u.target), address, source.Addr())
	if err != nil {
		return nil, open, err
	}
	if id == "" {
		id = userPrefix + u.target
	}
	if !n.recheck(func() bool { f = n.flows.get(id); return f != nil && f.TargetClientID == u.target }) {
		return nil, open, refusal(stream.Forbidden, "the tunnel has been deleted")
	}
	if f.Kind == api.TransferHTTP { // open leaves that kind's check to each request
		err = n.admit(f, source)
	}
	open = openOf(from.socket)
	open.Address = address
	return f, open, err
}

// ruling returns the transfer whose visitor a user must be, or "" if no transfer to the address's port has rules for visitors.
// The port alone decides, because only the target client knows which names mean the same host.
func ruling(transfers []*api.Transfer, address string, source netip.Addr) (id string, err error) {
	port := portOf(address)
	if port == 0 {
		return "", refusal(stream.Forbidden, "the target %.80q is no host:port", address)
	}
	ruled := slices.DeleteFunc(transfers, func(t *api.Transfer) bool {
		return !t.HasVisitorRules() || t.Kind == api.TransferUDP || portOf(t.TargetAddr) != port
	})
	if len(ruled) == 0 {
		return "", nil
	}
	example := ruled[0]
	ruled = slices.DeleteFunc(ruled, func(t *api.Transfer) bool { return t.TargetAddr != address })
	if len(ruled) == 0 {
		return "", refusal(stream.Forbidden, "port forward %s has rules for port %d: name its target, %s", example.ID, port, example.TargetAddr)
	}
	i := slices.IndexFunc(ruled, func(t *api.Transfer) bool {
		return t.AllowFrom != "" && tunnel.ParseNetworks(t.AllowFrom).Admit(source)
	})
	if i < 0 { // any transfer with networks then refuses the user, as it refuses a visitor
		i = max(0, slices.IndexFunc(ruled, func(t *api.Transfer) bool { return t.AllowFrom != "" }))
	}
	return ruled[i].ID, nil
}

// portOf returns 0 for an address without a known port.
func portOf(address string) int {
	_, name, _ := net.SplitHostPort(address) // empty after an error
	port, _ := net.LookupPort("tcp", name)
	return port
}
