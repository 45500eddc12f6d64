package proxy

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// observed is the part of the data plane that operators look into. A released Clients need not have it.
type observed interface {
	Digests(from int) api.ProxyDigestsAnswer
	Sessions(api.ProxySessionsRequest) api.ProxySessionsAnswer
	KillSession(context.Context, api.ProxySessionKillRequest) (api.ProxySessionKillAnswer, error)
}

var _ observed = (*mysql.Server)(nil)

var errUnobserved = api.Errorf(api.Common, "this proxy does not show its sessions")

func (p *Proxy) digests(_ context.Context, _ *wire.Request, body api.ProxyDigestsRequest) (any, error) {
	clients, ok := p.clients.(observed)
	if !ok {
		return nil, errUnobserved
	}
	page := clients.Digests(body.From)
	page.Process = p.incarnation
	return page, nil
}

func (p *Proxy) sessions(_ context.Context, _ *wire.Request, body api.ProxySessionsRequest) (any, error) {
	clients, ok := p.clients.(observed)
	if !ok {
		return nil, errUnobserved
	}
	return clients.Sessions(body), nil
}

func (p *Proxy) killSession(ctx context.Context, _ *wire.Request, body api.ProxySessionKillRequest) (any, error) {
	clients, ok := p.clients.(observed)
	if !ok {
		return nil, errUnobserved
	}
	answer, err := clients.KillSession(ctx, body)
	if err == nil {
		p.log.Info("an operator has killed a session or its statement", "id", body.ID, "user", body.User, "only-statement", body.Query)
	}
	return answer, err
}

// SlowLogTime is the live configuration's slow_log_time.
func (p *Proxy) SlowLogTime() time.Duration {
	if c := p.live.Load().conf; c != nil {
		return c.SlowLogTime
	}
	return time.Hour // nobody can log in yet
}

// statementCounts is for the heartbeat. A released Clients need not count.
func (p *Proxy) statementCounts() map[string]api.StatementCount {
	type counting interface {
		StatementCounts() map[string]api.StatementCount
	}
	if clients, ok := p.clients.(counting); ok {
		return clients.StatementCounts()
	}
	return nil
}
