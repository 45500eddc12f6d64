package mysql

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/proxy/gate"
)

var (
	// errHeldMeanwhile: the gate was held during a connection attempt.
	errHeldMeanwhile = errors.New("the host group was held meanwhile")
	// errPrimaryChanged: the primary changed during a connection attempt.
	errPrimaryChanged = errors.New("the host group has another primary meanwhile")
)

// whilePrimary returns a context for connecting to primary. The context ends when the gate neither names
// nor expects that primary or, with mustBeOpen, when the gate is held and lets nothing through.
// A dead host never answers, and waiting for it would delay the move. The caller must call stop afterwards.
func whilePrimary(ctx context.Context, g *gate.Gate, primary gate.Primary, mustBeOpen bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		for {
			changed := g.Changed()
			upcoming, _ := g.Upcoming()
			switch now, open, known := g.Current(); {
			case mustBeOpen && !open && !g.Passing():
				cancel(errHeldMeanwhile)
				return
			case known && !now.Same(primary) && !upcoming.Same(primary):
				cancel(errPrimaryChanged)
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watch.Wait()
	}
}
