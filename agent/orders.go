package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/wire"
)

// order is a validated order of a switch that holds the role lock.
type order struct {
	rolestate.Memory                 // the memory after the order
	ctx              context.Context // for the order's operations on the server
	release          func()          // releases the role lock
}

// begin takes the role lock and validates an order. The order must name this server (R24), and its stamp must be current
// (R8) and in one of steps. The caller stores the order's memory and releases the role lock.
func (a *Agent) begin(ctx context.Context, req *wire.Request, r rolelock.Rank, hostGroup string, d api.Datasource, steps ...uint8) (*order, error) {
	text, ok := req.Meta.Lookup(api.MetaStamp)
	if !ok {
		return nil, api.Errorf(api.BadRequest, "%s without a fencing token: an order says which switch it belongs to", req.Name)
	}
	stamp, err := api.ParseStamp(text)
	if err != nil {
		return nil, err
	}
	a.waits.Saw(hostGroup, stamp)
	taken, release, err := a.roleLock.Take(ctx, r)
	if err != nil {
		return nil, api.Errorf(api.Busy, "%s: another change of this server runs: %v", req.Name, err)
	}
	a.ordered = req.Name
	m, clone := a.memory.Get(), a.server.Status().Clone
	switch {
	case m.HostGroup != "" && m.HostGroup != hostGroup:
		err = api.Errorf(api.IdentityMismatch, "%s: %s belongs to host group %s, not %s", req.Name, a.db.Address(), m.HostGroup, hostGroup)
	case m.Stale(stamp): // R8
		err = api.Errorf(api.StaleGeneration, "%s: this agent has seen fencing token %s, the order has %s", req.Name, m.Stamp, stamp)
	case !slices.Contains(steps, stamp.Step):
		err = api.Errorf(api.BadRequest, "%s: this order is not given in the step of fencing token %s", req.Name, stamp)
	case clone.Suspended || clone.Runs() && req.Name == api.PrepareDatasource:
		err = api.Errorf(api.NotRecorded, "%s: %s: %s", req.Name, a.db.Address(), clone.Why())
	case m.IsAbandoned() && req.Name != api.FenceDatasource && req.Name != api.StopReceivingDatasource: // R31
		err = convert.Abandoned(api.NotRecorded, a.db.Address())
	default:
		err = a.server.CheckIdentity(taken, d)
	}
	// R42: not even a fence is confirmed, because the server that had the data may still run elsewhere until its lease ends.
	if a.server.Status().Empty {
		err = errEmpty(api.ServerDead, a.db.Address())
	}
	if err != nil {
		a.ordered = ""
		release()
		return nil, err
	}
	m.HostGroup, m.Stamp = hostGroup, stamp
	a.failsafe.Learn(hostGroup, stamp) // R18f
	a.backups.Cancel(ErrSwitch)
	return &order{Memory: m, ctx: taken, release: func() { a.ordered = ""; release() }}, nil
}

// beginApplying is begin for an order that waits for the applier. A rollback ends that wait, and the reconcile loop follows.
func (a *Agent) beginApplying(ctx context.Context, req *wire.Request, r rolelock.Rank, hostGroup string, d api.Datasource, steps ...uint8) (*order, error) {
	o, err := a.begin(ctx, req, r, hostGroup, d, steps...)
	if err != nil {
		return nil, err
	}
	waiting, end := a.waits.Begin(o.ctx, hostGroup, o.Stamp)
	return &order{Memory: o.Memory, ctx: waiting, release: func() {
		end()
		o.release()
		if context.Cause(waiting) == rolelock.ErrSwitchOver {
			a.server.Recheck()
		}
	}}, nil
}

// errEmpty refuses a request that needs the group's data.
func errEmpty(code api.Code, address string) error {
	return api.Errorf(code, "%s: %s", address, health.IsEmpty)
}

// failed adds the wire code to the error of an order's action.
func (o *order) failed(err error) error {
	if cause := context.Cause(o.ctx); cause == rolelock.ErrSwitchOver {
		return api.Errorf(api.StaleGeneration, "the order with fencing token %s was given up, because %v", o.Stamp, cause)
	}
	if rolelock.GaveWay(o.ctx) {
		err = fmt.Errorf("%w: %w", rolelock.ErrGaveWay, err)
	}
	return convert.Error(err)
}

// here identifies this server for an order that names only the primary.
func (a *Agent) here() api.Datasource { return api.Datasource{Address: a.db.Address()} }

// remember stores a memory that may have another role or reign. The caller holds the role lock.
func (a *Agent) remember(m rolestate.Memory) error {
	was := a.memory.Get()
	m = replication.NoteBefore(was, m, a.server.State())
	if err := a.memory.Write(m); err != nil {
		return err
	}
	if m.TruncatesAfter(was) && a.cfg.ServerConf != "" && !a.server.Status().OnMySQL() { // MySQL's recovery truncates nothing
		a.server.KillInRecovery()
	}
	if a.ordered != "" {
		faultpoint.Reach(point(a.ordered, "durable"))
	}
	return nil
}

// pendingWrite is a permit that also waits for a memory write in flight. No lasting change of the server precedes that
// write (R16).
type pendingWrite struct {
	mysql.Permit
	done chan struct{} // closed when err is set
	err  error
}

// rememberMeanwhile writes the memory concurrently with an order's preparatory steps. The caller holds the role lock until
// remembered returns.
func (a *Agent) rememberMeanwhile(m rolestate.Memory) (permit *pendingWrite, remembered func()) {
	p := &pendingWrite{Permit: a.permit, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = a.remember(m)
	}()
	return p, func() { <-p.done }
}

// durable waits for the write and returns its error. It ignores the context, so a hung disk hangs the order.
func (p *pendingWrite) durable(context.Context) error {
	<-p.done
	return p.err
}

// Await waits for the disk, then for the lease.
func (p *pendingWrite) Await(ctx context.Context) error {
	if err := p.durable(ctx); err != nil {
		return err
	}
	return p.Permit.Await(ctx)
}

// maxBound is the longest timeout that a request may set.
const maxBound = 10 * time.Minute

// milliseconds clamps a request's timeout between 1 ms and maxBound.
func milliseconds(ms int64) time.Duration {
	return time.Duration(min(max(ms, 1), maxBound.Milliseconds())) * time.Millisecond
}
