package rolelock

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestTurn(t *testing.T) {
	var turn Lock
	level, release, free := turn.Try(t.Context())
	if !free {
		t.Fatal("a free turn is busy")
	}
	if _, _, free := turn.Try(t.Context()); free {
		t.Error("a second turn at the same time")
	}
	taken := make(chan func(), 1)
	var following context.Context
	go func() {
		ctx, release, err := turn.Take(context.Background(), Follow)
		if err != nil {
			t.Error(err)
		}
		following = ctx
		taken <- release
	}()
	<-level.Done() // the order interrupts the level
	if !errors.Is(context.Cause(level), ErrGaveWay) {
		t.Errorf("it ended with %v", context.Cause(level))
	}
	select {
	case <-taken:
		t.Fatal("two have the turn")
	default:
	}
	release()
	release = <-taken

	// One of the same rank waits, as long as it may.
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, _, err := turn.Take(ctx, Follow); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%v", err)
	}
	if following.Err() != nil {
		t.Error("it was interrupted by its equal")
	}
	release()
	order, release, err := turn.Take(t.Context(), Order)
	if err != nil || order.Err() != nil {
		t.Fatal(err, order.Err())
	}
	release()
	if order.Err() == nil {
		t.Error("the context outlives the turn")
	}
}
