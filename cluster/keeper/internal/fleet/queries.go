package fleet

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (s *Server) proxyDigests(ctx context.Context, c *rpc.Request[api.ProxyDigestsRequest]) (any, error) {
	return s.pageOf(ctx, c.Body.Proxy, api.ProxyDigests, c.Body)
}

func (s *Server) proxySessions(ctx context.Context, c *rpc.Request[api.ProxySessionsRequest]) (any, error) {
	return s.pageOf(ctx, c.Body.Proxy, api.ProxySessions, c.Body)
}

// pageOf passes a question on to a proxy. The proxy's failure is part of the answer: as an error, the caller would take it for
// the keeper's, and retry.
func (s *Server) pageOf(ctx context.Context, proxy, question string, body any) (any, error) {
	if err := s.env.Leads(); err != nil {
		return nil, err
	}
	p, err := s.proxyNamed(proxy)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.times.CallTimeout)
	defer cancel()
	var page json.RawMessage
	if err := s.fleet.Connections.OrderProxy(ctx, p, question, nil, body, &page); err != nil {
		return map[string]string{"unanswered": unanswered(p, err)}, nil
	}
	return rpc.Text(page), nil
}

func unanswered(p *fsm.Proxy, err error) string {
	switch code, _ := api.CodeOf(err); code {
	case api.UnknownRequest, api.Forbidden:
		return fmt.Sprintf("its version %s does not know the request: upgrade it", p.Version)
	case api.NetConnect:
		return "it is not connected to the keepers' leader"
	}
	return err.Error()
}

// proxySessionKill records an operator's kill, and passes it on.
func (s *Server) proxySessionKill(ctx context.Context, c *rpc.Request[api.ProxySessionKillRequest]) (answer api.ProxySessionKillAnswer, _ error) {
	if err := s.env.Leads(); err != nil {
		return answer, err
	}
	p, err := s.proxyNamed(c.Body.Proxy)
	if err != nil {
		return answer, err
	}
	if !s.fleet.Connections.HasProxy(p) {
		return answer, api.Errorf(api.Common, "proxy %s is not connected to the keepers' leader, so nothing was killed", p.ID)
	}
	if err := propose.Announce(ctx); err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*s.times.CallTimeout) // the proxy logs in to a server
	defer cancel()
	err = s.fleet.Connections.OrderProxy(ctx, p, api.ProxySessionKill, nil, c.Body, &answer)
	if err != nil && !Refused(err) { // a retry could hit the session's next statement
		return answer, api.Errorf(api.Common, "proxy %s did not confirm the kill (%v): `zeroctl proxy sessions` shows what became of it", p.ID, err)
	}
	return answer, err
}
