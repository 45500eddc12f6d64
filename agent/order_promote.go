package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wire"
)

// PrepareDatasourceProcessor readies the candidate (R13): it remembers the
// generation before it answers.
func (a *Agent) PrepareDatasourceProcessor(ctx context.Context, req *wire.Request, body api.PrepareDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Candidate, api.StepStopping)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	process, err := a.server.StateOrProbe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	o.Prepared, o.Role = o.Stamp.Generation, rolestate.RoleNotPrimary
	o.Admitted = process.Started                 // R29: the switch compares this process with the others
	if err := a.remember(o.Memory); err != nil { // R13, R16
		return api.AgentState{}, err
	}
	a.lease.Revoke()
	a.rotateAhead()
	if err := a.promises.RefuseWhileAlive(body.LeaseMS); err != nil { // R13: the preparation stays stored, but is not confirmed yet
		return api.AgentState{}, err
	}
	s, err := a.server.Probe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if s.Replication == nil {
		return api.AgentState{}, api.Errorf(api.NotReplica, "%s does not replicate: it cannot become primary", a.db.Address())
	}
	a.log.Info("prepared", "stamp", o.Stamp)
	return a.answer(s, nil), nil
}

// WaitPositionProcessor waits until the candidate has exactly the fenced primary's transactions. The wait changes
// nothing, so only the validation holds the role lock.
func (a *Agent) WaitPositionProcessor(ctx context.Context, req *wire.Request, body api.WaitPositionRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Candidate, api.StepFencing, api.StepCatchingUp)
	if err != nil {
		return api.AgentState{}, err
	}
	if o.Prepared != o.Stamp.Generation {
		err = api.Errorf(api.NotPrepared, "this agent was prepared for generation %d, not %d", o.Prepared, o.Stamp.Generation)
	} else {
		err = a.remember(o.Memory)
	}
	o.release()
	if err != nil {
		return api.AgentState{}, err
	}
	ctx, end := a.waits.Begin(ctx, body.HostGroup, o.Stamp)
	defer end()
	if body.Unblock {
		defer a.db.Unblock(ctx)()
	}
	if err := a.db.WaitPosition(ctx, body.GTID, milliseconds(body.TimeoutMS)); err != nil {
		return api.AgentState{}, convert.Error(err)
	}
	a.contact.Hurry() // the commit is next, and an answer after the commit carries the lease
	mine, err := a.db.Binlog(ctx, mysql.RoleSlave)
	if err != nil {
		return api.AgentState{}, convert.Error(err)
	}
	binlog, err := executed(mine)
	if err == nil {
		err = compare(binlog.GTIDBinlogState, body.State)
	}
	if err != nil {
		return api.AgentState{}, err
	}
	a.log.Info("caught up", "stamp", o.Stamp, "position", body.GTID)
	answer := a.answer(a.server.State(), &binlog)
	if body.Unblock { // R38: only a failover asks for that; a planned switch reads the filters in its preflight, before it holds writes
		answer.Filters = a.clients.ReadFilters(ctx, a.db.Filters)
	}
	a.standByAhead(o.Stamp)
	return answer, nil
}

// compare refuses a candidate whose transactions differ from the primary's.
func compare(candidate, primary string) error {
	if primary == "" {
		return nil
	}
	mine, err1 := gtid.ParseState(candidate)
	theirs, err2 := gtid.ParseState(primary)
	missing, errant := theirs.Minus(mine), mine.Minus(theirs)
	if err := cmp.Or(err1, err2, missing.Err()); err != nil {
		return api.Errorf(api.DataRead, "compare what candidate and primary have: %v", err)
	}
	if !missing.Empty() {
		return api.Errorf(api.BinlogInconsistent, "the candidate lacks %s of the primary", convert.Listed(missing))
	}
	if !errant.Empty() {
		return api.Errorf(api.BinlogInconsistent, "the candidate has %s that the primary lacks: it is errant", convert.Listed(errant))
	}
	return nil
}

// DrainDatasourceProcessor applies everything that the candidate received.
func (a *Agent) DrainDatasourceProcessor(ctx context.Context, req *wire.Request, body api.DrainDatasourceRequest) (api.AgentState, error) {
	o, err := a.beginApplying(ctx, req, rolelock.Order, body.HostGroup, body.Candidate, api.StepFencing, api.StepCatchingUp)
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
	if err != nil {
		return api.AgentState{}, a.notApplied(o, err)
	}
	return a.received(o, "drained", got)
}

// PromoteDatasourceProcessor makes the new primary writable, after the switch has committed.
func (a *Agent) PromoteDatasourceProcessor(ctx context.Context, req *wire.Request, body api.PromoteDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Primary, api.StepPromoting)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if o.Prepared != o.Stamp.Generation && (body.Site.Role == "" || !o.KeepsRole()) {
		return api.AgentState{}, api.Errorf(api.NotPrepared, "this agent was prepared for generation %d, not %d", o.Prepared, o.Stamp.Generation)
	}
	s, err := a.server.StateOrProbe(o.ctx)
	if err != nil {
		return api.AgentState{}, err
	}
	if err := a.restarts.Admit(o.ctx, s); err != nil { // R29: the candidate may have restarted
		return api.AgentState{}, err
	}
	o.Admitted = a.memory.Get().Admitted
	o.Role, o.Committed, o.Reign, o.Primary, o.Stopped = rolestate.RolePrimary, o.Stamp.Generation, body.Reign, body.Primary.Address, 0
	o.Acks, o.Site = false, body.Site
	a.failsafe.TakeSet(&o.Memory, body.ReplicaSet, body.ReplicaVersion) // R17: the role and the set are stored together
	permit, remembered := a.rememberMeanwhile(o.Memory)
	defer remembered()
	if a.lease.Holds() != nil && !a.beating.Load() {
		a.contact.Hurry() // fetch the lease while replication stops
	}
	promoted, err := a.promote(o.ctx, o.Site, permit) // R14: a hint; the lease decides
	if err != nil {
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("promoted", "stamp", o.Stamp)
	if len(body.ReplicaSet) == 0 || !o.Site.Writes() {
		defer a.server.Recheck() // the reconcile loop follows, and starts the channel or turns semi-sync off, if the grant says so
	}
	return a.answer(a.server.Acted(promoted), nil), nil
}

// aheadTimeout bounds each step that runs ahead of a promotion.
const aheadTimeout = 5 * time.Second

// rotateAhead rotates a candidate's long binary log file while the primary is being fenced. Replicas then connect
// sooner, and the first commit waits less.
func (a *Agent) rotateAhead() {
	a.ahead.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), aheadTimeout)
		defer cancel()
		if err := a.db.Rotate(ctx, mysql.RotateAhead); err != nil {
			a.log.Warn("replicas may take long to connect to this candidate", "error", err)
		}
	})
}

// standByAhead stops a caught-up candidate's receiver while the keepers write the commit. This step is about half of
// a promotion. After a rollback the reconcile loop restarts replication at the next heartbeat.
func (a *Agent) standByAhead(stamp api.Stamp) {
	a.ahead.Go(func() {
		if now := a.memory.Get().Stamp; now.Generation != stamp.Generation || now.Step > api.StepPromoting {
			return // the switch moved on while this goroutine was paused
		}
		ctx, cancel := context.WithTimeout(context.Background(), aheadTimeout)
		defer cancel()
		if err := a.db.StandBy(ctx); err != nil {
			a.log.Debug("the promotion has to end replication", "error", err)
		}
	})
}
