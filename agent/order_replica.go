package agent

import (
	"cmp"
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// FollowDatasourceProcessor makes this server a replica of the new primary.
func (a *Agent) FollowDatasourceProcessor(ctx context.Context, req *wire.Request, body api.FollowDatasourceRequest) (api.AgentState, error) {
	source, err := convert.Source(body.Primary)
	if err != nil {
		return api.AgentState{}, err
	}
	o, err := a.begin(ctx, req, rolelock.Follow, body.HostGroup, body.Replica, api.StepPromoting, api.StepIdle)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Role, o.Committed, o.Reign, o.Primary, o.Stopped, o.Lent = rolestate.RoleNotPrimary, o.Stamp.Generation, body.Reign, body.Primary.Address, 0, 0
	o.Acks = o.Acks || body.Acknowledge && a.db.ManagesSemiSync() // R20: stored before acknowledging starts
	source.Async = !body.Acknowledge
	a.lease.Revoke()
	disk, remembered := a.rememberMeanwhile(o.Memory) // replication stops concurrently: the first commit may be waiting for this replica
	defer remembered()
	source.Ready = disk.durable // R16, R20
	if a.follower.NeedsRecord(body.Acknowledge, a.server.State()) {
		err := api.Errorf(api.NotRecorded, "%s was a primary, and follows when the record names it", a.db.Address())
		return api.AgentState{}, errors.Join(disk.durable(o.ctx), err)
	}
	result, err := a.follower.Follow(o.ctx, source)
	if notDurable := disk.durable(o.ctx); notDurable != nil {
		return api.AgentState{}, notDurable
	}
	if err != nil {
		a.server.Recheck()
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("following", "stamp", o.Stamp, "primary", body.Primary.Address)
	return a.answer(a.server.Acted(a.follower.Followed(result, source)), nil), nil
}

// StopReceivingDatasourceProcessor stops the IO thread, and so all acknowledgements, for the rest of the switch (R19).
// It stores the stop first (R16), and answers with the received position.
func (a *Agent) StopReceivingDatasourceProcessor(ctx context.Context, req *wire.Request, body api.StopReceivingDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, a.here(), api.StepStopping, api.StepFencing, api.StepCatchingUp)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Role, o.Stopped, o.HighWater = rolestate.RoleNotPrimary, o.Stamp.Generation, a.server.Status().HighWater.String()
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	a.lease.Revoke()
	defer a.db.Unblock(o.ctx)() // an earlier STOP SLAVE may wait for a blocked applier, and this one behind it
	got, err := a.db.StopReceiving(o.ctx)
	if errors.Is(err, mysql.ErrNotReplica) {
		return a.outside(o)
	}
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	if err := a.countsAcknowledged(o); err != nil {
		return api.AgentState{}, err
	}
	gap, err := a.gap(o)
	if err != nil {
		return api.AgentState{}, err
	}
	answer, err := a.received(o, "receives nothing more", got)
	answer.Unfit = cmp.Or(answer.Unfit, gap)
	answer.HighWater = a.memory.ReceivedFrom(body.Primary.Address).String() // R27: a parked replica may not have heard of the commit
	return answer, err
}

// gap says why a MariaDB replica that has skipped a transaction needs a rebuild, or returns "". The reconcile loop asks the
// primary before it finds a server unfit, and a failover cannot wait for that.
func (a *Agent) gap(o *order) (string, error) {
	if r := a.server.State().Replication; r == nil || r.SQLErrno != core.NumGTIDOrder {
		return "", nil
	}
	s, err := a.server.Probe(o.ctx) // the applier may have been restarted since the last check
	if err != nil {
		return "", err
	}
	if gap := core.Gap(s.Replication, s.GTIDSlavePos); gap != nil {
		return "it needs a rebuild: " + gap.Error(), nil
	}
	return "", nil
}

// countsAcknowledged refuses to answer for a MySQL replica whose received set may lack what it has acknowledged (R27).
func (a *Agent) countsAcknowledged(o *order) error {
	if a.server.Status().Seen.Flavor != mysql.MySQL {
		return nil
	}
	s, err := a.server.Probe(o.ctx) // the last check may predate the setting
	if why := a.ignoring.Why(s); err == nil && why != "" {
		return api.Errorf(api.NotReplica, "%s cannot say what it has acknowledged: %s", a.db.Address(), why)
	}
	return err
}

// outside answers with the executed position of a server that has no source and no relay log. The memory keeps
// replication from starting.
func (a *Agent) outside(o *order) (api.AgentState, error) {
	s, err := a.server.Probe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if s.Empty { // R42: it may have started since the last check
		return api.AgentState{}, errEmpty(api.ServerDead, a.db.Address())
	}
	if s.Replication != nil {
		return api.AgentState{}, api.Errorf(api.NotReady, "%s began to replicate from %s meanwhile", a.db.Address(), s.Replication.Source())
	}
	binlog, err := executed(binlogOf(s))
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
	answer.Filters = a.clients.ReadFilters(o.ctx, a.db.Filters) // R38
	return answer, nil
}

// ResumeDatasourceProcessor restarts replication after a rolled-back switch. The reconcile loop handles a server that has caught up
// from another replica.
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
	if o.IsParked(s.Replication) {
		return a.returnTo(o, body.Primary)
	}
	if s.Replication == nil || s.Replication.Source() != body.Primary.Address {
		return api.AgentState{}, api.Errorf(api.NotReplica, "%s does not replicate from %s", a.db.Address(), body.Primary.Address)
	}
	if unfit := a.server.Status().Unfit; unfit != "" && s.Flavor == mysql.MySQL { // MySQL lets an errant server acknowledge
		return api.AgentState{}, api.Errorf(api.NotReplica, "%s stays stopped until its agent has compared it with the primary: %s", a.db.Address(), unfit)
	}
	if r := s.Replication; s.Flavor != mysql.MySQL && !r.ReceiverRuns() && (!r.Applying() || r.UsingGTID == "No") {
		return a.returnTo(o, body.Primary) // R53: Resume would apply the backlog first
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
