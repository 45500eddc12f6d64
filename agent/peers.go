package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Peers reaches the other agents of the group (package transport's Client, with
// this agent's Hello and the agents' token).
type Peers interface {
	CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

var _ Peers = (*transport.Client)(nil)

// ReachPeers sets the way to the other agents. Call it before Run.
func (a *Agent) ReachPeers(to func(api.Peer) rpc.Sender) { a.failsafe.Reach(to) }

// Reach is ReachPeers for a client that knows only addresses.
func (a *Agent) Reach(p Peers) {
	a.ReachPeers(func(peer api.Peer) rpc.Sender { return rpc.To(p.CallAt, peer.Listen) })
}

// PeerHello authenticates agents and proxies on the agent's port by their certificate, or else by the token of their role.
// Every connection reads the token again, so a changed token takes effect at once. A nil function accepts no token.
func (a *Agent) PeerHello(agents, proxies func() (string, error)) transport.HelloHandler {
	return failsafe.Hello(a.cfg.ID, agents, proxies)
}

// PeerHandler answers the group's other agents and its proxies.
func (a *Agent) PeerHandler() wire.Handler {
	return access.Guard(access.Judge, wire.Handlers{
		api.PromiseFailsafe: handle(a, a.PromiseFailsafeProcessor, "hostGroup", "primary", "stamp", "round", "leaseMs"),
		api.BorrowLease:     handle(a, a.BorrowLeaseProcessor, "hostGroup", "stamp"),
	}, a.cfg.Logger)
}

// PromiseFailsafeProcessor promises the primary's agent to accept no promotion for a while (R18). The promise is on the disk
// before the answer (R16).
func (a *Agent) PromiseFailsafeProcessor(ctx context.Context, _ *wire.Request, body api.PromiseFailsafeRequest) (api.PromiseFailsafeAnswer, error) {
	return a.failsafe.Promise(ctx, wire.PrincipalFrom(ctx).Hello.Address, body)
}

// BorrowLeaseProcessor lends a proxy a lease within the failsafe lease (R18e), together with a grant.
func (a *Agent) BorrowLeaseProcessor(ctx context.Context, _ *wire.Request, body api.BorrowLeaseRequest) (api.BorrowLeaseAnswer, error) {
	if err := a.failsafe.MayBorrow(wire.PrincipalFrom(ctx).Identity); err != nil {
		return api.BorrowLeaseAnswer{}, err
	}
	return a.failsafe.Lend(body)
}
