package agent

import (
	"cmp"
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// beginCatchUp is begin for both sides of a catch-up. A new leader's orders have the same stamp, so they cancel this
// order by their rank.
func (a *Agent) beginCatchUp(ctx context.Context, req *wire.Request, hostGroup string, d api.Datasource) (*order, error) {
	if a.lacks.catchUp {
		return nil, api.Errorf(api.UnknownRequest, "%s: the database of %s cannot do that", req.Name, a.db.Address())
	}
	return a.beginApplying(ctx, req, rolelock.Follow, hostGroup, d, api.StepCatchingUp)
}

// supplyDatasource applies everything that this replica received, so that the candidate can fetch it from here.
func (a *Agent) supplyDatasource(ctx context.Context, req *wire.Request, body api.SupplyDatasourceRequest) (api.AgentState, error) {
	o, err := a.beginCatchUp(ctx, req, body.HostGroup, body.Source)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if unfit := a.server.Status().Unfit; unfit != "" {
		return api.AgentState{}, api.Errorf(api.BinlogInconsistent, "%s is unfit to be copied: %s", a.db.Address(), unfit)
	}
	o.Stopped = o.Stamp.Generation // R19
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	got, err := a.db.Supply(o.ctx, milliseconds(body.TimeoutMS))
	if err != nil {
		return api.AgentState{}, a.notApplied(o, err)
	}
	return a.received(o, "supplies the candidate", got)
}

// catchUpDatasource makes the candidate fetch what it lacks from another replica.
func (a *Agent) catchUpDatasource(ctx context.Context, req *wire.Request, body api.CatchUpDatasourceRequest) (api.AgentState, error) {
	source, err := convert.Source(body.Source)
	if err != nil {
		return api.AgentState{}, err
	}
	o, err := a.beginCatchUp(ctx, req, body.HostGroup, body.Candidate)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	switch {
	case o.Prepared != o.Stamp.Generation:
		return api.AgentState{}, api.Errorf(api.NotPrepared, "this agent was prepared for generation %d, not %d", o.Prepared, o.Stamp.Generation)
	case body.Source.Address == o.Primary: // R19
		return api.AgentState{}, api.Errorf(api.BadRequest, "%s: %s is the old primary, from which nothing more is taken", req.Name, o.Primary)
	}
	o.Stopped, o.Detour = o.Stamp.Generation, body.Source.Address // R16: the reconcile loop stays away now, and finds the way back later
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	got, err := a.db.CatchUp(o.ctx, mysql.CatchUpRequest{
		Host: source.Host, Port: source.Port, ServerID: body.Source.ServerID, GTID: body.GTID, Timeout: milliseconds(body.TimeoutMS),
	})
	if err != nil {
		a.server.Recheck()
		return api.AgentState{}, a.notApplied(o, err)
	}
	if _, err := a.server.Probe(o.ctx); err != nil { // the source has changed, and the high-water mark rises (R27)
		return api.AgentState{}, err
	}
	return a.received(o, "caught up from "+body.Source.Address, got)
}

// notApplied converts the error of an order that waits for the applier. A timeout while the applier makes progress becomes
// StillApplying, so that the keepers may repeat the order.
func (a *Agent) notApplied(o *order, err error) error {
	if late, ok := errors.AsType[*mysql.PositionTimeoutError](err); ok && late.Working {
		return api.Errorf(api.StillApplying, "%s applies what it has received: up to %s of %s so far", a.db.Address(), cmp.Or(late.Have, "nothing"), late.Want)
	}
	return o.failed(err)
}

// catchesUp reports whether this server can take either side of a catch-up.
func (a *Agent) catchesUp(s mysql.State) bool {
	return !a.lacks.catchUp && (!s.Reachable || s.LogBin && s.LogSlaveUpdates)
}
