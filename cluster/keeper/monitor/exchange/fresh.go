package exchange

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	freshInterval = 20 * time.Millisecond // between two questions to the leader
	freshTimeout  = 2 * time.Second
	// electionTicks outlasts an election. A keeper that has no leader for longer counts as cut off.
	electionTicks = 5
)

// freshReader shares the calls of Cluster.Fresh, so that a flood of requests does not reach the leader.
type freshReader struct {
	cluster Cluster
	turn    semaphore // guards the fields below
	began   time.Time // of the last call
	err     error
}

// read returns a state with everything that was committed before the call.
func (f *freshReader) read(ctx context.Context) (*fsm.State, error) {
	arrived := time.Now()
	if err := f.turn.acquire(ctx); err != nil {
		return nil, err
	}
	defer f.turn.release()
	if !f.began.After(arrived) {
		if !wait.Sleep(ctx, freshInterval-time.Since(f.began)) {
			return nil, ctx.Err()
		}
		began := time.Now()
		call, cancel := context.WithTimeout(ctx, freshTimeout)
		defer cancel()
		_, err := f.cluster.Fresh(call)
		if ctx.Err() != nil {
			return nil, ctx.Err() // the other callers must not inherit this error
		}
		f.began, f.err = began, err
	}
	if f.err != nil {
		return nil, fmt.Errorf("this keeper cannot reach a leader: %w", f.err)
	}
	return f.cluster.State(), nil
}

// await repeats read until patience is over.
func (f *freshReader) await(ctx context.Context, patience time.Duration) (*fsm.State, error) {
	for start := time.Now(); ; {
		state, err := f.read(ctx)
		if err == nil || ctx.Err() != nil || time.Since(start) > patience {
			return state, err
		}
	}
}
