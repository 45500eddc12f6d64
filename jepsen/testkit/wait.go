package testkit

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// AttemptTimeout bounds the context of one attempt, so that a call to a frozen process does not use up the whole wait.
const AttemptTimeout = 2 * time.Second

// ErrUnbounded refuses a wait whose context cannot end.
var ErrUnbounded = errors.New("wait: the context has neither deadline nor cancellation")

// restAfter is the least pause after a check that took so long. A check that starts zeroctl takes longer than most intervals. Without
// a pause it would occupy a whole core, and starve the fleet that it waits for. The pause prolongs a wait by at most a fifth.
func restAfter(took, waited time.Duration) time.Duration {
	return min(4*took, waited/5, 300*time.Millisecond)
}

// Poll calls check at once and then every interval, until check returns nil or ctx ends.
// An interval of zero begins with a millisecond and grows to ten. A slow check is called less often; see restAfter.
//
// The error wraps the cause of ctx and the last complaint of check. An attempt that the end of ctx cut short says nothing about the
// condition, so it counts only if it was the first. An attempt that ran into AttemptTimeout is reported beside the last complaint.
func Poll(ctx context.Context, interval time.Duration, check func(context.Context) error) error {
	if ctx.Done() == nil {
		return ErrUnbounded
	}
	var complaint, last error
	for begun := time.Now(); ; {
		pause := interval
		if pause == 0 {
			pause = min(max(time.Since(begun)/20, time.Millisecond), 10*time.Millisecond)
		}
		called := time.Now()
		attempt, cancel := context.WithTimeout(ctx, AttemptTimeout)
		err := check(attempt)
		late := ended(attempt)
		cancel()
		switch {
		case err == nil:
			return nil
		case !late:
			complaint, last = err, err
		case ended(ctx) && last != nil:
		case complaint != nil:
			last = fmt.Errorf("%w; then, after more than %v: %w", complaint, AttemptTimeout, err)
		default:
			last = err
		}
		took := time.Since(called)
		select {
		case <-ctx.Done():
		case <-time.After(max(pause-took, restAfter(took, time.Since(begun)))):
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w (gave up after %v: %w)", last, time.Since(begun).Round(time.Millisecond), context.Cause(ctx))
		}
	}
}

// ended also reads the clock, because a socket's copy of the deadline may fire before the context's own timer.
func ended(ctx context.Context) bool {
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil || has && !time.Now().Before(deadline)
}

// Patience is the limit of a test's wait. A package that must see something happen before a timeout of its own chooses a shorter one:
//
//	var eventually = testkit.Patience(10 * time.Second).Eventually
type Patience time.Duration

// DefaultPatience is long enough for a busy machine.
const DefaultPatience = Patience(30 * time.Second)

// Await fails the test with the last complaint, unless check returns nil in time. Await also works in a cleanup function.
func (p Patience) Await(t TB, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(p))
	defer cancel()
	if err := Poll(ctx, 0, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

var errFalse = errors.New("it never became true")

// Eventually is Await for a condition that has no complaint to make.
func (p Patience) Eventually(t TB, what string, holds func() bool) {
	t.Helper()
	p.Await(t, what, func(context.Context) error {
		if !holds() {
			return errFalse
		}
		return nil
	})
}

// Await waits with DefaultPatience.
func Await(t TB, what string, check func(context.Context) error) {
	t.Helper()
	DefaultPatience.Await(t, what, check)
}

// Eventually waits with DefaultPatience.
func Eventually(t TB, what string, holds func() bool) {
	t.Helper()
	DefaultPatience.Eventually(t, what, holds)
}
