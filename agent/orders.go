package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// order is a validated order of a switch that holds the turn.
type order struct {
	memory.Memory                 // the memory after the order
	ctx           context.Context // for the order's operations on the server
	release       func()          // gives the turn back
}

// begin takes the turn and validates an order. The order must name this server (R24), and its stamp must be current
// (R8) and in one of steps. The caller stores the order's memory and releases the turn.
func (a *Agent) begin(ctx context.Context, req *wire.Request, r rolelock.Rank, hostGroup string, d api.Datasource, steps ...uint8) (*order, error) {
	text, ok := req.Meta.Lookup(api.MetaStamp)
	if !ok {
		return nil, api.Errorf(api.BadRequest, "%s without a stamp: an order says which switch it belongs to", req.Name)
	}
	stamp, err := api.ParseStamp(text)
	if err != nil {
		return nil, err
	}
	taken, release, err := a.turn.Take(ctx, r)
	if err != nil {
		return nil, api.Errorf(api.Busy, "%s: another change of this server runs: %v", req.Name, err)
	}
	a.ordered = req.Name
	m, clone := a.memory.Get(), a.server.Status().Clone
	switch {
	case m.HostGroup != "" && m.HostGroup != hostGroup:
		err = api.Errorf(api.IdentityMismatch, "%s: %s belongs to host group %s, not %s", req.Name, a.db.Address(), m.HostGroup, hostGroup)
	case m.Stale(stamp): // R8
		err = api.Errorf(api.StaleGeneration, "%s: this agent has seen stamp %s, the order has %s", req.Name, m.Stamp, stamp)
	case !slices.Contains(steps, stamp.Step):
		err = api.Errorf(api.BadRequest, "%s: this order is not given in the step of stamp %s", req.Name, stamp)
	case clone.Suspended || clone.Receiving && req.Name == api.PrepareDatasource:
		err = api.Errorf(api.NotRecorded, "%s: %s: %s", req.Name, a.db.Address(), health.UnderClone)
	default:
		err = a.isMe(taken, d)
	}
	if err != nil {
		a.ordered = ""
		release()
		return nil, err
	}
	m.HostGroup, m.Stamp = hostGroup, stamp
	a.failsafe.Learn(hostGroup, stamp) // R18f
	a.loans.recall(ErrSwitch)
	return &order{Memory: m, ctx: taken, release: func() { a.ordered = ""; release() }}, nil
}

// failed adds the wire code to the error of an order's action.
func (o *order) failed(err error) error {
	if rolelock.GaveWay(o.ctx) {
		err = fmt.Errorf("%w: %w", rolelock.ErrGaveWay, err)
	}
	return convert.Error(err)
}

// isMe refuses a datasource that is not this server. It queries the server if the identity is unknown.
func (a *Agent) isMe(ctx context.Context, d api.Datasource) error {
	if d.Address != a.db.Address() {
		return api.Errorf(api.IdentityMismatch, "this is the agent of %s, not of %s", a.db.Address(), d.Address)
	}
	now := a.server.Status()
	identity := now.Identity
	if now.Dead {
		identity = now.ServerID() // a dead server cannot be queried
	}
	if identity == "" {
		state, err := a.server.Probe(ctx)
		if err != nil {
			return err
		}
		identity = state.Identity
	}
	if d.ServerID != "" && d.ServerID != identity {
		return api.Errorf(api.IdentityMismatch, "the server at %s is %s, not %s", d.Address, identity, d.ServerID)
	}
	return nil
}

// PrepareDatasourceProcessor readies the candidate (R13): it remembers the
// generation before it answers.
func (a *Agent) PrepareDatasourceProcessor(ctx context.Context, req *wire.Request, body api.PrepareDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Candidate, api.StepStopping)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	o.Prepared, o.Role = o.Stamp.Generation, memory.RoleNotPrimary
	o.Admitted = a.server.State().Started        // R29: the switch compares this process with the others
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

// PromoteDatasourceProcessor makes the new primary writable, after the switch has committed.
func (a *Agent) PromoteDatasourceProcessor(ctx context.Context, req *wire.Request, body api.PromoteDatasourceRequest) (api.AgentState, error) {
	o, err := a.begin(ctx, req, rolelock.Order, body.HostGroup, body.Primary, api.StepPromoting)
	if err != nil {
		return api.AgentState{}, err
	}
	defer o.release()
	if o.Prepared != o.Stamp.Generation {
		return api.AgentState{}, api.Errorf(api.NotPrepared, "this agent was prepared for generation %d, not %d", o.Prepared, o.Stamp.Generation)
	}
	if err := a.restarts.Admit(o.ctx, a.server.State()); err != nil { // R29: the candidate may have restarted
		return api.AgentState{}, err
	}
	o.Admitted = a.memory.Get().Admitted
	o.Role, o.Committed, o.Reign, o.Primary, o.Stopped = memory.RolePrimary, o.Stamp.Generation, body.Reign, body.Primary.Address, 0
	o.Acks = false
	a.failsafe.TakeSet(&o.Memory, body.ReplicaSet, body.ReplicaVersion) // R17: the role and the set are stored together
	permit, remembered := a.rememberMeanwhile(o.Memory)
	defer remembered()
	if a.lease.Holds() != nil && !a.beating.Load() {
		a.contact.Hurry() // fetch the lease while replication stops
	}
	if _, err := a.db.Promote(o.ctx, permit); err != nil { // R14: a hint; the lease decides
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("promoted", "stamp", o.Stamp)
	return a.answer(a.server.Acted(promoted), nil), nil
}

// promoted applies a promotion to the cached state.
func promoted(s *mysql.State) { s.Reachable, s.ReadOnly, s.Replication = true, false, nil }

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
	o.Role, o.Committed, o.Reign, o.Primary, o.Stopped, o.Lent = memory.RoleNotPrimary, o.Stamp.Generation, body.Reign, body.Primary.Address, 0, 0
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
	o.Role = memory.RolePrimary
	if err := a.remember(o.Memory); err != nil {
		return api.AgentState{}, err
	}
	if err := a.restarts.Admit(o.ctx, s); err != nil { // R29
		return api.AgentState{}, err
	}
	// read_only=0 is not enough: a restarted server has semi-sync off, and would confirm commits that no replica has.
	a.contact.Hurry()
	if _, err := a.db.Promote(o.ctx, a.lease); err != nil { // R14
		return api.AgentState{}, o.failed(err)
	}
	a.log.Info("writable again after a rollback", "stamp", o.Stamp)
	return a.answer(a.server.Acted(promoted), nil), nil
}

// WaitPositionProcessor waits until the candidate has exactly the fenced primary's transactions. The wait changes
// nothing, so only the validation holds the turn.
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
	a.standByAhead(o.Stamp)
	return a.answer(a.server.State(), &binlog), nil
}

// executed merges gtid_slave_pos into a position's state, because a clone's binary log lacks the cloned transactions.
func executed(b mysql.Binlog) (api.Binlog, error) {
	all, err := mysql.State{GTIDBinlogState: b.GTIDBinlogState, GTIDSlavePos: b.GTIDSlavePos}.Executed()
	if err != nil {
		return api.Binlog{}, api.Errorf(api.DataRead, "what this server has executed: %v", err)
	}
	b.GTIDBinlogState = all.String()
	return api.Binlog(b), nil
}

// compare refuses a candidate whose transactions differ from the primary's.
func compare(candidate, primary string) error {
	if primary == "" {
		return nil
	}
	mine, err1 := mysql.ParseGTIDState(candidate)
	theirs, err2 := mysql.ParseGTIDState(primary)
	if err := errors.Join(err1, err2); err != nil {
		return api.Errorf(api.DataRead, "compare what candidate and primary have: %v", err)
	}
	if missing := mysql.Errant(theirs, mine); len(missing) > 0 {
		return api.Errorf(api.BinlogInconsistent, "the candidate lacks %v of the primary", missing)
	}
	if errant := mysql.Errant(mine, theirs); len(errant) > 0 {
		return api.Errorf(api.BinlogInconsistent, "the candidate has %v that the primary lacks: it is errant", errant)
	}
	return nil
}
