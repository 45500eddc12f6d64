package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// handlerTable lists the orders that keepers send to an agent.
func (a *Agent) handlerTable() wire.Handlers {
	return wire.Handlers{
		api.LoadFetch:               handle(a, a.LoadFetchProcessor),
		api.BinlogFetch:             handle(a, a.BinlogFetchProcessor, "role"),
		api.StateFetch:              handle(a, a.StateFetchProcessor),
		api.PreflightDatasource:     handle(a, a.PreflightDatasourceProcessor, "role", "primary"),
		api.PrepareDatasource:       handle(a, a.PrepareDatasourceProcessor, "hostGroup", "candidate"),
		api.FenceDatasource:         handle(a, a.FenceDatasourceProcessor, "hostGroup", "primary", "boundMs"),
		api.WaitPosition:            handle(a, a.WaitPositionProcessor, "hostGroup", "candidate", "gtid", "timeoutMs"),
		api.PromoteDatasource:       handle(a, a.PromoteDatasourceProcessor, "hostGroup", "primary"),
		api.FollowDatasource:        handle(a, a.FollowDatasourceProcessor, "hostGroup", "replica", "primary"),
		api.ParkDatasource:          handle(a, a.parkDatasource, "hostGroup", "replica", "candidate"),
		api.RestoreDatasource:       handle(a, a.RestoreDatasourceProcessor, "hostGroup", "primary"),
		api.StopReceivingDatasource: handle(a, a.StopReceivingDatasourceProcessor, "hostGroup", "primary"),
		api.DrainDatasource:         handle(a, a.DrainDatasourceProcessor, "hostGroup", "candidate", "timeoutMs"),
		api.SupplyDatasource:        handle(a, a.supplyDatasource, "hostGroup", "source", "timeoutMs"),
		api.CatchUpDatasource:       handle(a, a.catchUpDatasource, "hostGroup", "candidate", "source", "gtid", "timeoutMs"),
		api.SiteSetSource:           handle(a, a.setSource, "hostGroup"),
		api.ResumeDatasource:        handle(a, a.ResumeDatasourceProcessor, "hostGroup", "primary"),
	}
}

// handle serves f between the request's two fault points. The fields in required must be in the body.
func handle[B, A any](a *Agent, f func(context.Context, *wire.Request, B) (A, error), required ...string) wire.Handler {
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		faultpoint.Reach(point(req.Name, "before"))
		if err := a.awaitSecure(ctx); err != nil {
			return nil, err
		}
		return rpc.Handle(func(ctx context.Context, r *rpc.Request[B]) (A, error) {
			answer, err := f(ctx, req, r.Body)
			if err == nil {
				faultpoint.Reach(point(req.Name, "after"))
			}
			return answer, err
		}, required)(ctx, req)
	}
}

// point names a fault point, where a test can kill this agent.
func point(order, when string) string { return "agent/" + order + "/" + when }

// LoadFetchProcessor answers the load of the host.
func (a *Agent) LoadFetchProcessor(ctx context.Context, _ *wire.Request, _ api.LoadFetchRequest) (mysql.Load, error) {
	load, err := a.db.Load(ctx)
	return load, convert.Error(err)
}

// BinlogFetchProcessor returns the server's own binlog position (master) or the executed position in its
// source's binlog (slave).
func (a *Agent) BinlogFetchProcessor(ctx context.Context, _ *wire.Request, body api.BinlogFetchRequest) (mysql.Binlog, error) {
	if body.Role != api.BinlogMaster && body.Role != api.BinlogSlave {
		return mysql.Binlog{}, api.Errorf(api.BadRequest, "role %q: want %s or %s", body.Role, api.BinlogMaster, api.BinlogSlave)
	}
	if a.server.Status().Empty { // R42
		return mysql.Binlog{}, errEmpty(api.ServerDead, a.db.Address())
	}
	b, err := a.db.Binlog(ctx, mysql.Role(body.Role))
	return b, convert.Error(err)
}

// StateFetchProcessor returns the server's state.
func (a *Agent) StateFetchProcessor(ctx context.Context, _ *wire.Request, body api.StateFetchRequest) (api.AgentState, error) {
	s, err := a.server.Probe(ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	answer := a.answer(s, nil)
	if body.Reach.Address != "" && a.logins != nil {
		if err := a.logins.Reach(ctx, body.Reach); err != nil {
			answer.Unreached = mysql.Plain(err)
		}
	}
	return answer, nil
}

// awaitSecure holds a request until the server is not writable without a lease (R14), and fails when ctx ends.
func (a *Agent) awaitSecure(ctx context.Context) error {
	select {
	case <-a.lease.Secured(): // wins over a ctx that has ended too
		return nil
	default:
	}
	select {
	case <-a.lease.Secured():
		return nil
	case <-ctx.Done():
		return api.Errorf(api.NotReady, "this agent was just started and has not seen yet that its server is read-only: %v", ctx.Err())
	}
}
