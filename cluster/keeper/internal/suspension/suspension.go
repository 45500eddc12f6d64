package suspension

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const lookEvery = 200 * time.Millisecond

// Await returns true once the fleet is not suspended, or false if ctx ends first. No suspension begins while a keeper runs.
func Await(ctx context.Context, env *feature.Env) bool { return outlast(ctx, env, fsm.Suspended) }

// AwaitDecision is Await, but also returns true at a site that is known to be rebuilt.
func AwaitDecision(ctx context.Context, env *feature.Env) bool {
	return outlast(ctx, env, func(s *fsm.State) bool { return fsm.RestorationOf(s).Stage == fsm.RestoreUndecided })
}

func outlast(ctx context.Context, env *feature.Env, holds func(*fsm.State) bool) bool {
	for holds(env.Store.State()) {
		if !wait.Tick(ctx, lookEvery) {
			return false
		}
	}
	return true
}

// Refuse returns nil unless the fleet is suspended. what follows "so it", as in "sends no message".
func Refuse(state *fsm.State, what string) error {
	if !fsm.Suspended(state) {
		return nil
	}
	return api.Errorf(api.Conflict, "this site was restored from backups, so it %s until `zeroctl backup adopt`", what)
}
