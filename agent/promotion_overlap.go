package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// meanwhile is a permit that also waits for a memory write in flight. No lasting change of the server precedes that
// write (R16).
type meanwhile struct {
	mysql.Permit
	done chan struct{} // closed when err is set
	err  error
}

// rememberMeanwhile writes the memory concurrently with an order's preparatory steps. The caller holds the turn until
// remembered returns.
func (a *Agent) rememberMeanwhile(m memory.Memory) (permit *meanwhile, remembered func()) {
	p := &meanwhile{Permit: a.lease, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = a.remember(m)
	}()
	return p, func() { <-p.done }
}

// durable waits for the write and returns its error. It ignores the context, so a hung disk hangs the order.
func (p *meanwhile) durable(context.Context) error {
	<-p.done
	return p.err
}

// Await waits for the disk, then for the lease.
func (p *meanwhile) Await(ctx context.Context) error {
	if err := p.durable(ctx); err != nil {
		return err
	}
	return p.Permit.Await(ctx)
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

// standByAhead ends a caught-up candidate's replication while the keepers write the commit. This step is about half of
// a promotion. After a rollback the level restarts replication at the next heartbeat.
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
