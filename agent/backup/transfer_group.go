package backup

import (
	"context"
	"sync"
)

// jobWidth is how many segments a requested job transfers at once. Each upload to S3 holds a part in memory.
// Background work transfers one segment at a time.
const jobWidth = 3

// transferGroup runs a bounded number of transfers at once. The first failure ends the others.
type transferGroup struct {
	ctx     context.Context
	fail    context.CancelCauseFunc
	slots   chan struct{}
	last    chan struct{} // closed when the newest transfer has ended
	running sync.WaitGroup
}

func newTransferGroup(ctx context.Context, width int) *transferGroup {
	l := &transferGroup{slots: make(chan struct{}, width), last: make(chan struct{})}
	close(l.last)
	l.ctx, l.fail = context.WithCancelCause(ctx)
	return l
}

// start waits for a free lane. earlier closes when the previous transfer has ended. If that transfer failed, ctx ends first.
func (l *transferGroup) start(transfer func(ctx context.Context, earlier <-chan struct{}) error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.ctx.Done():
		return
	}
	earlier, done := l.last, make(chan struct{})
	l.last = done
	l.running.Go(func() {
		if err := transfer(l.ctx, earlier); err != nil {
			l.fail(err)
		}
		close(done)
		<-l.slots
	})
}

// wait returns the first failure, after all transfers have ended.
func (l *transferGroup) wait() error {
	defer l.fail(nil)
	l.running.Wait()
	return context.Cause(l.ctx)
}
