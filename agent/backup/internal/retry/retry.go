package retry

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	firstPause = 250 * time.Millisecond
	lastPause  = 4 * time.Second // of a Store, which repeats it until its limit
	lastRetry  = 8 * time.Second // of Transfer, which gives up after it
)

// Transfer repeats a whole transfer while it fails with store.ErrUnavailable: seven attempts, with 15.75 s of pauses in all.
// It returns the last attempt's error, also when ctx ends.
func Transfer(ctx context.Context, transfer func() error) (err error) {
	pauses, pause := wait.Backoff{Min: firstPause, Max: lastRetry}, time.Duration(0)
	repeat(ctx, func() (time.Duration, bool) {
		if err = transfer(); !errors.Is(err, store.ErrUnavailable) || pause == lastRetry {
			return 0, false
		}
		pause = pauses.Next()
		return pause, true
	})
	return err
}

// persist calls operation until its result is no outage.
func (s *Store) persist(ctx context.Context, operation func() error) (err error) {
	var o *outage
	pauses := wait.Backoff{Min: firstPause, Max: lastPause}
	finished := repeat(ctx, func() (time.Duration, bool) {
		if err = operation(); !s.passing(err) {
			return 0, false
		}
		if o == nil {
			o = &outage{since: time.Now()}
		}
		if !s.endure(o, err) {
			err = s.gaveUp(err)
			return 0, false
		}
		return wait.Jitter(pauses.Next()), true
	})
	if o != nil {
		s.forget(o)
	}
	if !finished {
		return context.Cause(ctx)
	}
	return err
}

// repeat calls attempt for as long as it asks for another call. It returns false if ctx ends during a pause.
func repeat(ctx context.Context, attempt func() (pause time.Duration, again bool)) bool {
	for pause, again := attempt(); again; pause, again = attempt() {
		if !wait.Sleep(ctx, pause) {
			return false
		}
	}
	return true
}
