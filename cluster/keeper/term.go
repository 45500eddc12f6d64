package keeper

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// maxBackground limits concurrent background tasks. The next heartbeat requests skipped work again.
const maxBackground = 256

// pointOver is the fault point at which a test may keep this keeper from noticing that its term is over.
const pointOver = "keeper/lead/over"

// term is the time in which this keeper leads. It owns the background tasks that requests start.
type term struct {
	number  atomic.Uint64 // 0 on a follower
	backlog atomic.Int32  // running tasks

	mu    sync.Mutex      // guards ctx, changes of number, and every call of tasks.Go
	ctx   context.Context // nil on a follower
	tasks sync.WaitGroup
}

// lead runs the duties of one term. The term's barrier is already applied, so the state is current.
func (k *Keeper) lead(ctx context.Context, term uint64) error {
	k.components.beginTerm() // first: no request may see the new term with the memory of an earlier one
	k.term.begin(ctx, term)
	k.env.Log.Info("leading", "term", term)

	var duties sync.WaitGroup
	duties.Go(func() { k.expireSessions(ctx, term) })
	for _, f := range k.features {
		duties.Go(func() { f.Lead(ctx, term) })
	}
	<-ctx.Done()

	faultpoint.Reach(pointOver)
	k.term.end()
	duties.Wait()
	k.env.Log.Info("not leading any more", "term", term)
	return nil
}

// leads fails unless this keeper leads and its duties run.
func (k *Keeper) leads() error {
	if k.term.current() != 0 {
		return nil
	}
	hint := k.cfg.Leadership.Leader()
	if hint.ID == "" || hint.ID == k.env.MemberID() {
		return api.Errorf(api.NoLeader, "no leader: the keepers are electing one, try again")
	}
	return notLeader(hint)
}

// notLeader is a follower's answer.
func notLeader(hint api.LeaderHint) error {
	data, err := json.Marshal(hint)
	if err != nil {
		return fmt.Errorf("encode leader: %w", err)
	}
	return &api.Error{Code: api.NotLeader, Msg: "ask the leader " + hint.Address, Data: string(data)}
}

// current returns the term whose duties run, or 0.
func (t *term) current() uint64 { return t.number.Load() }

func (t *term) begin(ctx context.Context, number uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ctx = ctx
	t.number.Store(number)
}

// end refuses further tasks, and waits for the running ones. Their context must have ended.
func (t *term) end() {
	t.mu.Lock()
	t.ctx = nil
	t.number.Store(0)
	t.mu.Unlock()
	t.tasks.Wait()
}

// background runs a task within the current term. It returns false without a term, or at maxBackground.
func (t *term) background(task func(ctx context.Context, term uint64)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, number := t.ctx, t.current()
	if ctx == nil || t.backlog.Load() >= maxBackground {
		return false
	}
	t.backlog.Add(1)
	t.tasks.Go(func() {
		defer t.backlog.Add(-1)
		task(ctx, number)
	})
	return true
}
