package replication

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// tendEvery is the pause between two calls of mysql.TendReceiver.
const tendEvery = 100 * time.Millisecond

// awaitsPermission reports whether a semi-sync replica was cut off, and may not acknowledge yet. A connection made now would
// have to be made again.
func awaitsPermission(env Env) bool {
	recorded := slices.ContainsFunc(env.Keepers.Grants(), func(g api.Grant) bool { return g.Acknowledge })
	s := env.Server.State()
	return recorded && !s.SemiSync.ReplicaEnabled && s.Replication.Connecting()
}

// TendReceiver keeps the receiver waiting for a source that searches its binary logs, and not for a lost one, until ctx ends.
// It also runs during a switch, whose first commit waits for that search.
func TendReceiver(ctx context.Context, env Env, db *mysql.Server, roles *rolelock.Lock) {
	lock := func(ctx context.Context) (context.Context, func(), error) {
		if db.ManagesSemiSync() && awaitsPermission(env) {
			return nil, nil, errNotMine
		}
		held, release, free := roles.Try(ctx)
		if !free {
			return nil, nil, errNotMine
		}
		return held, release, nil
	}
	handsOff := func(g api.Grant) bool { return g.Apart == api.ApartHandsOff }
	var warned time.Time
	for wait.Tick(ctx, tendEvery) {
		if !env.Server.State().Reachable || slices.ContainsFunc(env.Keepers.Grants(), handsOff) {
			continue
		}
		err := (*database.Server)(db).Greeted().TendReceiver(ctx, lock)
		if err == nil || errors.Is(err, errNotMine) || errors.Is(err, context.Canceled) || time.Since(warned) < time.Minute {
			continue
		}
		warned = time.Now()
		env.Log.Warn("cannot adjust the receiver to a silent source, or delete a kept relay log", "datasource", env.Address, "error", err)
	}
}
