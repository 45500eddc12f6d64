package keeper

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
)

// maxExpired bounds how many sessions one command forgets.
const maxExpired = 1000

// sessionUse is when this leader last saw a client session in use.
type sessionUse struct {
	used int64 // the stored time of use, on the clock of the leader at that time
	at   time.Time
}

// sessionWatch is what one term has seen of the client sessions.
type sessionWatch struct {
	round  feature.Rounds
	paused bool
	seen   map[string]sessionUse
}

// expireSessions forgets client sessions that were not used for SessionIdle on
// this leader's monotonic clock.
func (k *Keeper) expireSessions(ctx context.Context, term uint64) {
	interval := max(k.cfg.SessionIdle/10, 10*time.Millisecond)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	w := sessionWatch{round: feature.Rounds{Interval: interval}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for batch := range slices.Chunk(k.idleSessions(ctx, &w, time.Now()), maxExpired) {
			if err := propose.InTerm(ctx, k.env, term, &fsm.ExpireSessions{Sessions: batch}); err != nil {
				if ctx.Err() == nil {
					k.env.Log.Warn("cannot expire idle client sessions", "sessions", len(batch), "error", err)
				}
				break
			}
		}
	}
}

// idleSessions lists the sessions unused for SessionIdle. No client can use a paused keeper, so idle times restart after a
// pause and a proof of leadership.
func (k *Keeper) idleSessions(ctx context.Context, w *sessionWatch, now time.Time) (idle []fsm.SessionUse) {
	if w.paused = w.round.Late(now) || w.paused; w.paused {
		if !k.env.Resume(ctx) {
			return nil
		}
		w.paused, w.seen = false, nil
	}
	before := w.seen
	w.seen = make(map[string]sessionUse, len(before))
	for _, s := range k.cfg.Store.State().Sessions() {
		use, ok := before[s.ID]
		if !ok || use.used != s.Used {
			use = sessionUse{s.Used, now}
		}
		w.seen[s.ID] = use
		if now.Sub(use.at) >= k.cfg.SessionIdle {
			idle = append(idle, fsm.SessionUse{ID: s.ID, Used: s.Used})
		}
	}
	return idle
}
