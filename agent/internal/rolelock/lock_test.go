package rolelock

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestRoleLock(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var lock Lock
		reconciling, release, free := lock.Try(t.Context())
		if !free {
			t.Fatal("a free lock is busy")
		}
		if _, _, free := lock.Try(t.Context()); free {
			t.Error("a second holder at the same time")
		}
		taken := make(chan func(), 1)
		var following context.Context
		go func() {
			ctx, release, err := lock.Take(context.Background(), Follow)
			if err != nil {
				t.Error(err)
			}
			following = ctx
			taken <- release
		}()
		<-reconciling.Done() // the order interrupts the reconcile loop
		if !errors.Is(context.Cause(reconciling), ErrGaveWay) {
			t.Errorf("it ended with %v", context.Cause(reconciling))
		}
		select {
		case <-taken:
			t.Fatal("two hold the role lock")
		default:
		}
		release()
		release = <-taken

		// One of the same rank waits, as long as it may.
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, _, err := lock.Take(ctx, Follow); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		if following.Err() != nil {
			t.Error("it was interrupted by its equal")
		}
		release()
		order, release, err := lock.Take(t.Context(), Order)
		if err != nil || order.Err() != nil {
			t.Fatal(err, order.Err())
		}
		release()
		if order.Err() == nil {
			t.Error("the context outlives the role lock")
		}
	})
}
