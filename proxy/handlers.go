package proxy

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// handlerTable lists the orders that keepers send to a proxy.
func (p *Proxy) handlerTable() wire.Handlers {
	return wire.Handlers{
		api.SetProbePassword:              handle(p.setProbePassword, "name"),
		api.PushConfig:                    handle(p.PushConfigProcessor, "configId", "content"),
		api.RollbackConfig:                handle(p.RollbackConfigProcessor),
		api.UnregisterProxy:               handle(p.UnregisterProxyProcessor, "reason"),
		api.ActivateProxy:                 handle(p.ActivateProxyProcessor),
		api.ProxyVoteFetch:                handle(p.ProxyVoteFetchProcessor, "hostGroup", "toIndex"),
		api.SwitchProxyDatasource:         handle(p.SwitchProxyDatasourceProcessor, "hostGroup", "toIndex"),
		api.RollbackProxyDatasource:       handle(p.RollbackProxyDatasourceProcessor, "hostGroup"),
		api.StopWritingProxyDatasource:    handle(p.StopWritingProxyDatasourceProcessor, "hostGroup", "index"),
		api.RecoverWritingProxyDatasource: handle(p.RecoverWritingProxyDatasourceProcessor, "hostGroup", "index"),
		api.LetWritesThrough:              handle(p.letWritesThrough, "hostGroup", "index", "try", "let", "forMs"),
		api.LockHoldersFetch:              handle(p.lockHolders, "hostGroup"),
		api.ClientKill:                    handle(p.clientKill, "id", "user"),
		api.ProxyDigests:                  handle(p.digests),
		api.ProxySessions:                 handle(p.sessions),
		api.ProxySessionKill:              handle(p.killSession, "id", "user"),
	}
}

// handle serves f between the order's two fault points. The fields in required must be in the body.
func handle[B any](f func(context.Context, *wire.Request, B) (any, error), required ...string) wire.Handler {
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		faultpoint.Reach(point(req.Name, "before"))
		return rpc.Handle(func(ctx context.Context, r *rpc.Request[B]) (any, error) {
			answer, err := f(ctx, req, r.Body)
			if err == nil {
				faultpoint.Reach(point(req.Name, "after"))
			}
			return answer, err
		}, required)(ctx, req)
	}
}

// point names a fault point, where a test can kill this proxy.
func point(order, when string) string { return "proxy/" + order + "/" + when }

// orderFor returns an order's host group and stamp.
func (p *Proxy) orderFor(req *wire.Request, name string) (*group, api.Stamp, error) {
	text, ok := req.Meta.Lookup(api.MetaStamp)
	if !ok {
		return nil, api.Stamp{}, api.Errorf(api.BadRequest, "%s without a fencing token: an order says which switch it belongs to", req.Name)
	}
	stamp, err := api.ParseStamp(text)
	if err != nil {
		return nil, api.Stamp{}, err
	}
	g, err := p.group(name)
	return g, stamp, err
}

// StopWritingProxyDatasourceProcessor holds new writes and answers with the confirmed position when nothing is in flight.
func (p *Proxy) StopWritingProxyDatasourceProcessor(ctx context.Context, req *wire.Request, body api.StopWritingProxyDatasourceRequest) (any, error) {
	g, stamp, err := p.orderFor(req, body.HostGroup)
	if err != nil {
		return nil, err
	}
	ask := func(ctx context.Context) {
		if p.clients != nil {
			p.clients.AskAhead(ctx, g.name)
		}
	}
	if err := g.stopWriting(ctx, stamp, body, body.Sever || p.failing(g), ask); err != nil {
		return nil, err
	}
	if report := g.confirmed.Report(); report.Era != "" { // R39: no OK follows
		return report, nil
	}
	return nil, nil
}

// SwitchProxyDatasourceProcessor points the held group at the new primary.
func (p *Proxy) SwitchProxyDatasourceProcessor(_ context.Context, req *wire.Request, body api.SwitchProxyDatasourceRequest) (any, error) {
	g, stamp, err := p.orderFor(req, body.HostGroup)
	if err != nil {
		return nil, err
	}
	return nil, g.switchTo(stamp, body)
}

// RollbackProxyDatasourceProcessor points the held group back.
func (p *Proxy) RollbackProxyDatasourceProcessor(_ context.Context, req *wire.Request, body api.RollbackProxyDatasourceRequest) (any, error) {
	g, stamp, err := p.orderFor(req, body.HostGroup)
	if err != nil {
		return nil, err
	}
	return nil, g.rollback(stamp)
}

// RecoverWritingProxyDatasourceProcessor releases the held writes.
func (p *Proxy) RecoverWritingProxyDatasourceProcessor(_ context.Context, req *wire.Request, body api.RecoverWritingProxyDatasourceRequest) (any, error) {
	g, stamp, err := p.orderFor(req, body.HostGroup)
	if err != nil {
		return nil, err
	}
	return nil, g.recoverWriting(stamp, body)
}
