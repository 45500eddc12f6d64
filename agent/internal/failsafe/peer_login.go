package failsafe

import (
	"context"
	"encoding/json"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/wire"
)

// maxToken is the longest accepted token, in bytes.
const maxToken = 4096

// Hello authenticates agents and proxies on the port of the agent name, by the token of their role. Every
// connection reads the token again, so a changed token takes effect at once.
func Hello(name string, agents, proxies func() (string, error)) transport.HelloHandler {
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
		data, err := json.Marshal(api.HelloAnswer{Version: api.ProtocolVersion, Name: name})
		return caller, &wire.Response{Data: data}, err
	}
}
