package fleet

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// clientKill forwards a KILL to the cluster's other proxies. A proxy that times out or does not know the request counts as
// not having the connection.
func (s *Server) clientKill(ctx context.Context, c *rpc.Request[api.ClientKillRequest]) (api.ClientKillAnswer, error) {
	if err := s.env.Leads(); err != nil {
		return api.ClientKillAnswer{}, err
	}
	if !scope.Serves(c.Caller, c.Body.User) {
		return api.ClientKillAnswer{}, api.Errorf(api.Forbidden, "the local proxy %s does not serve the user %.64q", c.Caller.ID, c.Body.User)
	}
	ctx, cancel := context.WithTimeout(ctx, s.times.CallTimeout)
	defer cancel()
	asked := 0
	answers := make(chan api.ClientKillAnswer)
	for _, p := range s.env.Store.State().AllProxies(c.Caller.Hello.Cluster) {
		if !s.fleet.Connections.HasProxy(p) || p.Name() == c.Caller.ID && p.Incarnation == c.Caller.Hello.Incarnation {
			continue
		}
		asked++
		go func() { // ends with ctx
			var answer api.ClientKillAnswer
			if err := s.fleet.Connections.OrderProxy(ctx, p, api.ClientKill, nil, c.Body, &answer); err != nil {
				s.env.Log.Debug("a proxy did not answer a KILL", "proxy", ProxyKey(p.Cluster, p.ID), "error", err)
				answer = api.ClientKillAnswer{}
			}
			select {
			case answers <- answer:
			case <-ctx.Done():
			}
		}()
	}
	for ; asked > 0; asked-- {
		select {
		case answer := <-answers:
			if answer.Found {
				return answer, nil
			}
		case <-ctx.Done():
			return api.ClientKillAnswer{}, nil
		}
	}
	return api.ClientKillAnswer{}, nil
}
