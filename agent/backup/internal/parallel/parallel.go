package parallel

import (
	"context"
	"sync"
	"sync/atomic"
)

// Each calls work for 0 to n-1, at most width calls at a time. The first error ends the other calls, and is returned.
func Each(ctx context.Context, n, width int, work func(ctx context.Context, i int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var started atomic.Int64
	var workers sync.WaitGroup
	for range min(n, width) {
		workers.Go(func() {
			for i := int(started.Add(1)); i <= n && ctx.Err() == nil; i = int(started.Add(1)) {
				if err := work(ctx, i-1); err != nil {
					fail(err)
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}
