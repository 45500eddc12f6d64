package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// parkDatasource connects this replica to the candidate of a planned switch, before writes are held. The new primary's first
// commit then finds a replica that acknowledges.
func (a *Agent) parkDatasource(ctx context.Context, req *wire.Request, body api.ParkDatasourceRequest) (api.AgentState, error) {
	source, err := convert.Source(body.Candidate)
	if err != nil {
		return api.AgentState{}, err
	}
	o, err := a.begin(ctx, req, rolelock.Follow, body.HostGroup, body.Replica, api.StepStopping)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if !a.parks(a.server.Status()) || o.StoppedAt(o.Stamp) { // R19, R20
		return api.AgentState{}, api.Errorf(api.NotReplica, "%s is not a sound replica that acknowledges to %s", a.db.Address(), o.Primary)
	}
	o.Parked, o.ParkedIn, o.Detour = body.Candidate.Address, o.Stamp.Generation, "" // R16: the reconcile loop finds the way back after a rollback
	disk, remembered := a.rememberMeanwhile(o.Memory)
	defer remembered()
	source.Ready = disk.durable
	a.lease.SetParked(true)
	r, err := a.db.Park(o.ctx, source)
	if err != nil {
		a.lease.SetParked(false)
		a.server.Recheck()
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("parked", "stamp", o.Stamp, "candidate", body.Candidate.Address)
	return a.answer(a.server.Acted(func(s *mysql.State) { s.Replication = r }), nil), nil
}

// parks reports whether this is a sound replica that acknowledges to the primary.
func (a *Agent) parks(now health.Status) bool {
	r, semiSync := now.State.Replication, now.State.SemiSync
	return !a.lacks.parking && now.Memory.Acks && semiSync.ReplicaEnabled && semiSync.ReplicaActive && now.Unfit == "" &&
		r != nil && r.Source() == now.Memory.Primary && r.Running() && r.SQLDelay == 0 && r.IgnoredServers == ""
}

// returnTo makes a parked or drained replica follow the primary again, after a rollback.
func (a *Agent) returnTo(o *order, primary api.Datasource) (api.AgentState, error) {
	source, err := convert.Source(primary)
	if err != nil {
		return api.AgentState{}, err
	}
	source.Async = !o.Acks // R20
	result, err := a.follower.Follow(o.ctx, source)
	if err != nil {
		a.server.Recheck()
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("receives again", "stamp", o.Stamp, "primary", primary.Address)
	return a.answer(a.server.Acted(a.follower.Followed(result, source)), nil), nil
}
