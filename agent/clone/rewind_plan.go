package clone

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/progress"
)

const (
	planPoll  = 10 * time.Second // how long one request waits for a plan
	planUnask = 2 * time.Minute  // after which a plan that nobody asks for ends
	planStall = 2 * restore.DefaultPatience
)

var (
	errPlanReplaced = errors.New("another plan has begun on this host")
	errPlanLeft     = errors.New("its caller has gone, or the agent stops")
)

// planner runs one plan at a time across repeated requests, so that no request's deadline ends it.
type planner struct {
	mu      sync.Mutex
	current *planning
	stopped bool
}

type planning struct {
	order   api.RewindRestoreRequest
	cancel  context.CancelCauseFunc
	unasked *time.Timer
	phase   atomic.Value  // a string
	done    chan struct{} // guards the fields below
	preview api.RewindPreview
	err     error
}

type planWork func(ctx context.Context, order api.RewindRestoreRequest, tell func(restore.Progress)) (api.RewindPreview, error)

// poll returns the order's plan, or after planPoll what is pending.
func (p *planner) poll(ctx context.Context, order api.RewindRestoreRequest, work planWork) (api.RewindPreview, error) {
	now := p.join(order, work)
	if now == nil {
		return api.RewindPreview{}, errPlanLeft
	}
	select {
	case <-now.done:
		return now.preview, now.err
	case <-time.After(planPoll):
		return api.RewindPreview{Pending: now.phase.Load().(string)}, nil
	case <-ctx.Done(): // the caller may come back through another leader
		return api.RewindPreview{}, context.Cause(ctx)
	}
}

// join returns the order's plan, and starts it if it is new. It returns nil after stop.
func (p *planner) join(order api.RewindRestoreRequest, work planWork) *planning {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.current
	switch {
	case p.stopped:
		return nil
	case last != nil && last.order == order:
		last.unasked.Reset(planUnask)
		return last
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	next := &planning{order: order, cancel: cancel, done: make(chan struct{}), unasked: time.AfterFunc(planUnask, func() { cancel(errPlanLeft) })}
	next.phase.Store("checking the server and the storage")
	p.current = next
	go func() {
		defer close(next.done)
		last.end(errPlanReplaced) // both would use one directory
		ctx, stop := progress.Watch(ctx, planStall)
		defer stop()
		next.preview, next.err = work(ctx, order, func(p restore.Progress) {
			if text := p.String(); text != "" {
				next.phase.Store(text)
			}
		})
		if next.err != nil && ctx.Err() != nil {
			next.err = fmt.Errorf("the plan was given up: %w", context.Cause(ctx))
		}
	}()
	return next
}

// end cancels a plan and waits for it. p may be nil.
func (p *planning) end(why error) {
	if p != nil {
		p.cancel(why)
		p.unasked.Stop()
		<-p.done
	}
}

func (p *planner) stop() {
	p.mu.Lock()
	p.stopped = true
	last := p.current
	p.mu.Unlock()
	last.end(errPlanLeft)
}
