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

// Hello admits agents and proxies to the port of the agent name. A caller without a certificate of the fleet needs
// the token of its role, which every connection reads again. A nil function accepts no token.
//
// The port has already matched a certificate with the Hello, and has refused callers without one in a closed fleet.
func Hello(name string, agents, proxies func() (string, error)) transport.HelloHandler {
	return func(_ context.Context, caller wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
		secret, flag := agents, "--peer-token-ref"
		switch caller.Role {
		case api.RoleAgent:
		case api.RoleProxy:
			secret, flag = proxies, "--lend-token-ref"
		default:
			return caller, nil, api.Errorf(api.Forbidden, "Hello: an agent serves agents and proxies here, not the role %q", caller.Role)
		}
		proof := "tls"
		if caller.Identity == nil {
			if secret == nil {
				return caller, nil, api.Errorf(api.PlainRefused, "Hello: agent %s has no %s: give both sides a join file, or the token", name, flag)
			}
			if err := checkToken(caller.Role, secret, req.Meta.Get(api.MetaToken)); err != nil {
				return caller, nil, err
			}
			proof = "token"
		}
		if caller.Hello.ID == "" || caller.Role == api.RoleAgent && caller.Hello.Address == "" {
			return caller, nil, api.Errorf(api.BadRequest, "Hello: an id is needed, and from an agent also its server's address")
		}
		caller.Auth = proof
		data, err := json.Marshal(api.HelloAnswer{Version: api.ProtocolVersion, Name: name})
		return caller, &wire.Response{Data: data}, err
	}
}

func checkToken(role string, secret func() (string, error), got string) error {
	want, err := secret()
	if err != nil {
		return api.Errorf(api.NotReady, "Hello: the token of the role %s cannot be read here", role)
	}
	if len(got) > maxToken || !auth.SameToken(want, got) {
		return api.Errorf(api.Unauthenticated, "Hello: not the token of the role %s", role)
	}
	return nil
}
