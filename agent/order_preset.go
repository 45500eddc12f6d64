package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// presetting is a database that can store its next source ahead of a planned switch.
type presetting interface {
	Preset(ctx context.Context, source mysql.Source) error
}

// A changed signature would make every planned switch slower in silence.
var _ presetting = (*mysql.Server)(nil)

// presetSource stops this replica and stores the candidate as its source, before writes are held. If the order that ends
// the switch never arrives, the level follows whichever server is then the primary.
func (a *Agent) presetSource(ctx context.Context, req *wire.Request, body api.SourceDatasourceRequest) (api.AgentState, error) {
	db := optional[presetting](a.db)
	if db == nil {
		return api.AgentState{}, api.Errorf(api.UnknownRequest, "%s: the database of %s cannot do that", req.Name, a.db.Address())
	}
	source, err := convert.Source(body.Source)
	if err != nil {
		return api.AgentState{}, err
	}
	o, err := a.begin(ctx, req, rolelock.Follow, body.HostGroup, body.Replica, api.StepRequested)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Stopped, o.Detour = o.Stamp.Generation, body.Source.Address // R16: the level stays away now, and finds the way back later
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	if err := db.Preset(o.ctx, source); err != nil {
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("stopped, and ready to follow the candidate", "stamp", o.Stamp, "candidate", body.Source.Address)
	return a.answer(a.server.State(), nil), nil
}

// restoreSource undoes presetSource, however far that got.
func (a *Agent) restoreSource(ctx context.Context, req *wire.Request, body api.SourceDatasourceRequest) (api.AgentState, error) {
	source, err := convert.Source(body.Source)
	if err != nil {
		return api.AgentState{}, err
	}
	o, err := a.begin(ctx, req, rolelock.Follow, body.HostGroup, body.Replica, api.StepRollingBack)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Stopped = 0
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	source.Async = !o.Acks // R20
	result, err := a.follower.Follow(o.ctx, source)
	if err != nil {
		a.server.Recheck()
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("following again", "stamp", o.Stamp, "primary", body.Source.Address)
	defer a.contact.Hurry() // the last heartbeat may show a stopped replica
	return a.answer(a.server.Acted(a.follower.Followed(result, source)), nil), nil
}
