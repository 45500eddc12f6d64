package fleet

import (
	"context"
	"encoding/json"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// debugRelay asks a proxy or an agent about itself, and returns the answer unchanged.
func (s *Server) debugRelay(ctx context.Context, c *rpc.Request[api.DebugRelayRequest]) (rpc.Text, error) {
	if c.Body.Role == api.RoleAgent {
		return s.askAgent(ctx, c.Body.Name, api.DebugFetch, struct{}{})
	}
	if c.Body.Role != api.RoleProxy {
		return "", api.Errorf(api.BadRequest, "role %.40q: want %s or %s", c.Body.Role, api.RoleProxy, api.RoleAgent)
	}
	if err := s.env.Leads(); err != nil {
		return "", err
	}
	p, err := s.proxyNamed(c.Body.Name)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, s.times.CallTimeout)
	defer cancel()
	var answer json.RawMessage
	err = s.fleet.Connections.OrderProxy(ctx, p, api.DebugFetch, nil, struct{}{}, &answer)
	return rpc.Text(answer), err
}

// relayToAgent asks an agent what the operator has asked, and returns the answer unchanged.
func (s *Server) relayToAgent(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	return s.askAgent(ctx, c.Body.Address, c.Raw.Name, struct{}{})
}
