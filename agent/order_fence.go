package agent

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// FenceDatasourceProcessor makes the old primary read-only. It stores the role first (R16), so a disk error leaves the
// server unchanged. It succeeds once the server is read-only or dead. A planned fence gives up at its bound. A
// failover's fence kills a server that misses the bound or whose sessions wait for an acknowledgement (R22), unless the
// keeper has withdrawn the order. A lossless one leaves a server whose commits need a replica to the end of its lease (R43).
func (a *Agent) FenceDatasourceProcessor(ctx context.Context, req *wire.Request, body api.FenceDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Primary, api.StepFencing)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if o.Role != rolestate.RoleNotPrimary { // even a failover rolls back if a replica is missing
		o.Lent = o.Stamp.Generation
	}
	o.Role = rolestate.RoleNotPrimary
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
	spared := body.Lossless && lease.CommitsWait(a.witness) && !a.server.Status().Hangs()
	if body.Kill && !spared && a.server.Status().Unfenceable() {
		if err := permit.durable(o.ctx); err != nil {
			return api.AgentState{}, err
		}
		if err := a.server.Kill(o.ctx, "it has to be fenced for a failover, and hangs"); err != nil {
			return api.AgentState{}, o.failed(err)
		}
		return a.fencedDead(o)
	}
	result, err := a.db.Fence(o.ctx, mysql.FenceOptions{Bound: a.fenceBound(body), Ready: permit.durable, Drain: body.Drain})
	if notDurable := permit.durable(o.ctx); notDurable != nil {
		return api.AgentState{}, notDurable
	}
	if err != nil && a.server.CheckDead(o.ctx) {
		return a.fencedDead(o)
	}
	withdrawn := errors.Is(o.ctx.Err(), context.Canceled) // the server has missed no bound, and the lease's end still applies (R15)
	// No client waits for a standby's applier, so its server lives, and the keepers wait for the lease's end.
	onlyApplies := errors.Is(err, mysql.ErrChannelStopping) && a.server.State().ReadOnly
	onlyWaits := errors.Is(err, mysql.ErrWaitingForAck) || errors.Is(err, mysql.ErrFenceTimeout) || errors.Is(err, mysql.ErrUnknown)
	if err != nil && body.Kill && !withdrawn && !onlyApplies && !(spared && onlyWaits) {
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
	answer := a.answer(a.server.Acted(func(s *mysql.State) { s.Reachable, s.ReadOnly, s.Following = true, result.ReadOnly, false }), &binlog)
	if body.Drain { // the replication error of a standby's primary is that of its channel
		answer.Error = result.Unapplied
	}
	return answer, nil
}

// closedLogWait bounds a fence's wait for the reading of a closed binary log. Keepers without an answer would go on without
// the log when the lease is out.
const closedLogWait = 500 * time.Millisecond

// fencedDead answers for a dead server. my.cnf restarts the server read-only (R21), and the check of its start enforces that.
func (a *Agent) fencedDead(o *order) (api.AgentState, error) {
	confirm := a.lease.BeginFence()
	confirm()
	a.log.Info("fenced: the server is dead", "stamp", o.Stamp)
	ctx, cancel := context.WithTimeout(o.ctx, closedLogWait)
	defer cancel()
	closedLog := a.closedLog.Await(ctx) // R32
	answer := a.answer(a.server.Acted(func(s *mysql.State) { s.Reachable = false }), nil)
	answer.Dead, answer.ClosedLog = a.server.Dead(), closedLog
	return answer, nil
}

// minFence is the floor to which a lease can shorten a planned fence.
const minFence = 100 * time.Millisecond

// fenceBound returns a fence's timeout. A planned fence gives up one heartbeat before the lease forces a fence and a
// kill, so that the rollback's grant arrives first. A standby's primary is read-only already, so its channel has the whole
// time to stop.
func (a *Agent) fenceBound(body api.FenceDatasourceRequest) time.Duration {
	bound := milliseconds(body.BoundMS)
	end, times := a.lease.Term()
	onlyFollows := !a.siteRole().Writes() && a.server.State().ReadOnly
	if left := clock.Until(end.Add(-times.Fence)); !body.Kill && !onlyFollows && left > 0 {
		bound = min(bound, max(left-times.Beat, minFence))
	}
	return min(bound, mysql.MaxFenceBound)
}

// RestoreDatasourceProcessor makes the old primary writable again after a rollback. It refuses a server that has become
// a replica.
func (a *Agent) RestoreDatasourceProcessor(ctx context.Context, req *wire.Request, body api.RestoreDatasourceRequest) (_ api.AgentState, err error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Primary, api.StepRollingBack)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	defer func() { err = a.server.UnlessDead(ctx, err) }()
	living, over := a.server.WhileAlive(o.ctx)
	defer over()
	o.ctx = living
	s, err := a.server.Probe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if r := s.Replication; r != nil {
		return api.AgentState{}, api.Errorf(api.StillReplica, "%s replicates from %s: it is not made writable", a.db.Address(), r.Source())
	}
	o.Role = rolestate.RolePrimary
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	if err := a.restarts.Admit(o.ctx, s); err != nil { // R29
		return api.AgentState{}, err
	}
	// read_only=0 is not enough: a restarted server has semi-sync off, and would confirm commits that no replica has.
	a.contact.Hurry()
	promoted, err := a.promote(o.ctx, o.Site, a.permit)     // R14
	if role := a.siteRole(); err != nil && role != o.Site { // the lease has brought a role whose commit this agent missed
		o.Site = role
		if err = a.remember(o.Memory); err == nil {
			promoted, err = a.promote(o.ctx, role, a.permit)
		}
	}
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	if o.Site.Writes() {
		a.log.Info("writable again after a rollback", "stamp", o.Stamp)
	}
	return a.answer(a.server.Acted(promoted), nil), nil
}
