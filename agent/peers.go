package agent

import (
	"context"
	"encoding/json"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/wire"
)

// Peers reaches the other agents of the group (package transport's Client, with
// this agent's Hello and the agents' token).
type Peers interface {
	CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

var _ Peers = (*transport.Client)(nil)

// Reach sets the client for calls to other agents. Call it before Run.
func (a *Agent) Reach(p Peers) { a.peers = p }

// maxToken is the longest accepted token, in bytes.
const maxToken = 4096

// PeerHello authenticates agents and proxies on the agent's port by the token of their role. Every
// connection reads the token again, so a changed token takes effect at once.
func (a *Agent) PeerHello(agents, proxies func() (string, error)) transport.HelloHandler {
	return func(_ context.Context, caller wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
		var secret func() (string, error)
		switch caller.Role {
		case api.RoleAgent:
			secret = agents
		case api.RoleProxy:
			secret = proxies
		default:
			return caller, nil, api.Errorf(api.Forbidden, "Hello: an agent serves agents and proxies here, not the role %q", caller.Role)
		}
		want, err := secret()
		if err != nil {
			return caller, nil, api.Errorf(api.NotReady, "Hello: the token of the role %s cannot be read here", caller.Role)
		}
		got := req.Meta.Get(api.MetaToken)
		if len(got) > maxToken || !auth.SameToken(want, got) {
			return caller, nil, api.Errorf(api.Unauthenticated, "Hello: not the token of the role %s", caller.Role)
		}
		if caller.Hello.ID == "" || caller.Role == api.RoleAgent && caller.Hello.Address == "" {
			return caller, nil, api.Errorf(api.BadRequest, "Hello: an id is needed, of an agent its datasource's address too")
		}
		caller.Auth = "token"
		data, err := json.Marshal(api.HelloAnswer{Version: api.ProtocolVersion, Name: a.cfg.ID})
		return caller, &wire.Response{Data: data}, err
	}
}

// PeerHandler answers the group's other agents and its proxies.
func (a *Agent) PeerHandler() wire.Handler {
	return wire.Handlers{
		api.PromiseFailsafe: peerHandle(a, api.RoleAgent, a.PromiseFailsafeProcessor, "hostGroup", "primary", "stamp", "round", "leaseMs"),
		api.BorrowLease:     peerHandle(a, api.RoleProxy, a.BorrowLeaseProcessor, "hostGroup", "stamp"),
	}.Serve
}

// peerHandle serves f to authenticated callers of one role.
func peerHandle[B, A any](a *Agent, role string, f func(context.Context, *wire.Request, B) (A, error), required ...string) wire.Handler {
	return handleFrom(a, func(p wire.Principal) bool { return p.Role == role && p.Auth != "" }, f, required...)
}
