package agent

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// FenceDatasourceProcessor makes the old primary read-only. It stores the role first (R16), so a disk error leaves the
// server unchanged. It succeeds once the server is read-only or dead. A planned fence gives up at its bound. A
// failover's fence kills a server that misses the bound or whose sessions wait for an acknowledgement (R22).
func (a *Agent) FenceDatasourceProcessor(ctx context.Context, req *wire.Request, body api.FenceDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Primary, api.StepFencing)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if o.Role != memory.RoleNotPrimary { // even a failover rolls back if a replica is missing
		o.Lent = o.Stamp.Generation
	}
	o.Role = memory.RoleNotPrimary
	a.lease.Revoke()
	permit, remembered := a.rememberMeanwhile(o.Memory)
	defer remembered()
	if a.server.CheckDead(o.ctx) {
		if err := permit.durable(o.ctx); err != nil {
			return api.AgentState{}, err
		}
		return a.fencedDead(o)
	}
	confirm := a.lease.BeginFence()
	if body.Kill && a.server.Status().Unfenceable() {
		if err := permit.durable(o.ctx); err != nil {
			return api.AgentState{}, err
		}
		if err := a.server.Kill(o.ctx, "it has to be fenced for a failover, and hangs"); err != nil {
			return api.AgentState{}, o.failed(err)
		}
		return a.fencedDead(o)
	}
	result, err := a.db.Fence(o.ctx, mysql.FenceOptions{Bound: a.fenceBound(body), Ready: permit.durable})
	if notDurable := permit.durable(o.ctx); notDurable != nil {
		return api.AgentState{}, notDurable
	}
	if err != nil && a.server.CheckDead(o.ctx) {
		return a.fencedDead(o)
	}
	if err != nil && body.Kill {
		a.log.Warn("not fenced in time", "stamp", o.Stamp, "error", err)
		if kerr := a.server.Kill(o.ctx, "it has to be fenced for a failover and was not in time"); kerr != nil {
			return api.AgentState{}, o.failed(errors.Join(err, kerr))
		}
		return a.fencedDead(o)
	}
	if err != nil {
		a.server.Recheck() // the server may be read-only despite the error
		return api.AgentState{}, o.failed(err)
	}
	confirm()
	for _, k := range result.Killed {
		a.log.Warn("killed a session that could still write", "session", k)
	}
	binlog, err := executed(result.Binlog)
	if err != nil {
		return api.AgentState{}, err
	}
	a.log.Info("fenced", "stamp", o.Stamp, "position", binlog.GTIDBinlogPos)
	return a.answer(a.server.Acted(func(s *mysql.State) { s.Reachable, s.ReadOnly = true, result.ReadOnly }), &binlog), nil
}

// fencedDead answers for a dead server. my.cnf restarts the server read-only (R21), and the check of its start enforces that.
func (a *Agent) fencedDead(o *order) (api.AgentState, error) {
	confirm := a.lease.BeginFence()
	confirm()
	a.log.Info("fenced: the server is dead", "stamp", o.Stamp)
	return a.answer(a.server.Acted(func(s *mysql.State) { s.Reachable = false }), nil), nil
}

// minFence is the floor to which a lease can shorten a planned fence.
const minFence = 100 * time.Millisecond

// fenceBound returns a fence's timeout. A planned fence gives up one heartbeat before the lease forces a fence and a
// kill, so that the rollback's grant arrives first.
func (a *Agent) fenceBound(body api.FenceDatasourceRequest) time.Duration {
	bound := milliseconds(body.BoundMS)
	end, times := a.lease.Term()
	if left := clock.Until(end.Add(-times.Fence)); !body.Kill && left > 0 {
		bound = min(bound, max(left-times.Beat, minFence))
	}
	return min(bound, mysql.MaxFenceBound)
}

// here identifies this server for an order that names only the primary.
func (a *Agent) here() api.Datasource { return api.Datasource{Address: a.db.Address()} }

// StopReceivingDatasourceProcessor stops the IO thread, and so all acknowledgements, for the rest of the switch (R19).
// It stores the stop first (R16), and answers with the received position.
func (a *Agent) StopReceivingDatasourceProcessor(ctx context.Context, req *wire.Request, body api.StopReceivingDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, a.here(), api.StepStopping, api.StepFencing, api.StepCatchingUp)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Role, o.Stopped, o.HighWater = memory.RoleNotPrimary, o.Stamp.Generation, a.memory.HighWater().String()
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	a.lease.Revoke()
	got, err := a.db.StopReceiving(o.ctx)
	if errors.Is(err, mysql.ErrNotReplica) {
		return a.outside(o)
	}
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	return a.received(o, "receives nothing more", got)
}

// outside answers with the executed position of a server that has no source and no relay log. The memory keeps
// replication from starting.
func (a *Agent) outside(o *order) (api.AgentState, error) {
	s, err := a.server.Probe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if s.Replication != nil {
		return api.AgentState{}, api.Errorf(api.NotReady, "%s began to replicate from %s meanwhile", a.db.Address(), s.Replication.Source())
	}
	binlog, err := executed(mysql.Binlog{File: s.BinlogFile, Position: s.BinlogPosition, GTIDBinlogPos: s.GTIDBinlogPos, GTIDBinlogState: s.GTIDBinlogState, GTIDSlavePos: s.GTIDSlavePos})
	if err != nil {
		return api.AgentState{}, err
	}
	a.log.Info("receives nothing: it does not replicate", "stamp", o.Stamp, "executed", binlog.GTIDBinlogState)
	answer := a.answer(s, &binlog)
	answer.Outside, answer.Received = true, ""
	return answer, nil
}

// received answers with the positions of a replica whose IO thread is stopped.
func (a *Agent) received(o *order, what string, got mysql.Received) (api.AgentState, error) {
	mine, err := a.db.Binlog(o.ctx, mysql.RoleSlave)
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	binlog, err := executed(mine)
	if err != nil {
		return api.AgentState{}, err
	}
	binlog.GTIDIOPos = got.GTID
	a.log.Info(what, "stamp", o.Stamp, "received", got.GTID, "applied", got.Applied)
	answer := a.answer(a.server.Acted(func(s *mysql.State) {
		s.Reachable, s.GTIDSlavePos = true, got.Applied
		if s.Replication != nil {
			r := *s.Replication
			r.IORunning, r.GtidIOPos = "No", got.GTID
			s.Replication = &r
		}
	}), &binlog)
	answer.Receiving, answer.Received, answer.Applied = false, got.GTID, got.Applied
	return answer, nil
}

// DrainDatasourceProcessor applies everything that the candidate received.
func (a *Agent) DrainDatasourceProcessor(ctx context.Context, req *wire.Request, body api.DrainDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Candidate, api.StepFencing, api.StepCatchingUp)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if o.Prepared != o.Stamp.Generation {
		return api.AgentState{}, api.Errorf(api.NotPrepared, "this agent was prepared for generation %d, not %d", o.Prepared, o.Stamp.Generation)
	}
	o.Stopped = o.Stamp.Generation // draining stops the IO thread as well
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	got, err := a.db.Drain(o.ctx, milliseconds(body.TimeoutMS))
	if late, ok := errors.AsType[*mysql.PositionTimeoutError](err); ok && late.Working {
		return api.AgentState{}, api.Errorf(api.StillApplying, "%s applies what it has received: up to %s of %s so far", a.db.Address(), cmp.Or(late.Have, "nothing"), late.Want)
	}
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	return a.received(o, "drained", got)
}

// ResumeDatasourceProcessor restarts replication after a rolled-back failover. The level handles a server whose source
// has changed.
func (a *Agent) ResumeDatasourceProcessor(ctx context.Context, req *wire.Request, body api.ResumeDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Follow, body.HostGroup, a.here(), api.StepRollingBack, api.StepIdle)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Stopped = 0
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	s, err := a.server.Probe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if s.Replication == nil || s.Replication.Source() != body.Primary.Address {
		return api.AgentState{}, api.Errorf(api.NotReplica, "%s does not replicate from %s", a.db.Address(), body.Primary.Address)
	}
	if err := a.db.Resume(o.ctx); err != nil {
		a.server.Recheck()
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("receives again", "stamp", o.Stamp, "primary", body.Primary.Address)
	if s, err = a.server.Probe(o.ctx); err != nil {
		return api.AgentState{}, err
	}
	return a.answer(s, nil), nil
}
