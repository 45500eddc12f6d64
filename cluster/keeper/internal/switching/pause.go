package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// This file has both ends of the clients' pause: the hold of writes, and the first commit that can be acknowledged.

// notePause prepares the entry of an outcome. If that entry begins the step stopping of a planned switch, clients write on
// until beginHold. The entry that ends that step says for how long.
func (d *driver) notePause(s *fsm.Switch, out *outcome) {
	if out.to == fsm.StateStopping && !failover(s) {
		d.hold = d.Leases.DelayHold(s.ID, d.term)
	}
	if s.State != fsm.StateStopping || d.heldAt.IsZero() {
		return
	}
	began := time.Unix(0, s.Steps[len(s.Steps)-1].Time)
	if wrote := d.heldAt.Sub(began).Truncate(time.Millisecond); wrote > 0 {
		out.Note = phrase.WroteFor(wrote, out.Note)
	}
}

// beginHold makes the answers to the proxies' heartbeats hold writes, unless they already do.
func (d *driver) beginHold() {
	if d.hold != nil {
		d.hold()
		d.hold = nil
		d.heldAt = d.Env.Now()
	}
}

// awaitCommits reports whether commits can end on the new primary. It waits while a replica is being repointed, and then
// briefly for one that has connected. It waits no longer, because no replica joins the record during a switch (R17).
func (d *driver) awaitCommits(ctx context.Context, s *fsm.Switch) bool {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Repoint)
	defer cancel()
	ctx, stop := d.whileHeard(ctx, func() time.Duration { return d.Presence.Agent(s.ToAddress).Age })
	defer stop()
	pauses := wait.Backoff{Min: time.Millisecond, Max: recheck}
	for repointed := time.Now(); ; wait.Sleep(ctx, pauses.Next()) {
		repointing := d.followed.running() || d.rest.running()
		state, err := d.orderAgent(ctx, s.ToAddress, api.StateFetch, nil, api.StateFetchRequest{})
		switch {
		case err != nil || state.Commits == nil:
			d.Env.Log.Info("the new primary does not say whether its commits end", "switch", s.ID, "error", err)
			return false
		case commitsEnd(*d.promoted, *state.Commits):
			return true
		case repointing:
			repointed = time.Now()
		case state.Commits.Replicas == 0 || time.Since(repointed) > d.Waits.Inform:
			return false
		}
	}
}

// commitsEnd compares a primary with itself at its promotion. A connected replica is not enough while commits wait, because
// it may still be fetching older transactions.
func commitsEnd(promoted, now api.Commits) bool {
	return !now.NeedReplica || now.Acknowledged > promoted.Acknowledged || now.Replicas > 0 && now.Waiting == 0
}
