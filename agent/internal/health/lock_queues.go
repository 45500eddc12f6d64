package health

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// The pause between two looks for queues grows with the time that a look takes, within these bounds.
	lockLook, slowLockLook = time.Second, 5 * time.Second
	// locksKept is how long the last queues are reported while the tables of locks cannot be read.
	locksKept = 30 * time.Second
)

// LockQueues watches who waits for locks. It has its own loop, so that a slow look delays no check of the server.
type LockQueues struct{ last atomic.Pointer[api.Locks] }

// Report returns the holders that two looks have seen, or nil.
func (q *LockQueues) Report() *api.Locks { return q.last.Load() }

// Watch calls look while the server answers, until ctx ends.
func (q *LockQueues) Watch(ctx context.Context, answers func() bool, look func(context.Context) ([]api.LockHolder, error), log hclog.Logger) {
	known, warned := time.Now(), false
	for pause := lockLook; wait.Sleep(ctx, pause); {
		began := time.Now()
		var holders []api.LockHolder
		var err error
		if answers() {
			holders, err = look(ctx)
		}
		pause = min(max(20*time.Since(began), lockLook), slowLockLook)
		switch {
		case err == nil:
			q.last.Store(longest(holders))
			known, warned = began, false
		case !warned && began.Sub(known) > locksKept && ctx.Err() == nil:
			log.Warn("cannot see who waits for locks", "error", err)
			q.last.Store(nil)
			warned = true
		}
	}
}

// longest returns the holders that have blocked others for the longest time, or nil.
func longest(holders []api.LockHolder) *api.Locks {
	holders = slices.DeleteFunc(holders, func(h api.LockHolder) bool { return h.BlocksMS == 0 })
	if len(holders) == 0 {
		return nil
	}
	slices.SortStableFunc(holders, func(a, b api.LockHolder) int { return cmp.Compare(b.BlocksMS, a.BlocksMS) })
	kept := min(len(holders), api.MaxLockHolders)
	return &api.Locks{Holders: holders[:kept], More: len(holders) - kept}
}
