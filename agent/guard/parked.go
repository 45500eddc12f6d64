package guard

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// parkedLook is the pause between two looks at a parked replica's source, and bounds each.
	parkedLook = time.Second
	// promotedLooks is how many looks in a row must find the source writable. Meanwhile that server's agent would undo a
	// read_only=0 that was no promotion.
	promotedLooks = 3
)

// unpark starts the applier of a replica whose agent has died during a switch, once the candidate has been promoted.
// It leaves the replica to the next agent as soon as there is one.
func (w *watch) unpark(ctx context.Context) {
	agent := w.post.agent.Load()
	alone := func() bool { return w.inCharge() && w.post.agent.Load() == agent && w.post.parked.Load() }
	if w.endParking == nil || !alone() {
		return
	}
	w.passFlavor()
	for began, seen := w.now(), 0; wait.Sleep(ctx, parkedLook) && alone(); {
		seen++
		bounded, cancel := context.WithTimeout(ctx, parkedLook)
		parked, promoted, err := w.endParking(bounded, seen >= promotedLooks)
		cancel()
		switch {
		case err == nil && !parked, err != nil && w.db.Dead(ctx, ""):
			return
		case err == nil && promoted && seen >= promotedLooks:
			w.post.SetParked(false)
			w.log.Warn("the agent died during a switch: the replica now applies what the new primary sends")
			return
		case w.now().Sub(began) > giveUp:
			w.log.Warn("the agent died during a switch, and no promotion was seen: the replica applies nothing until an agent is started", "error", err)
			return
		case !promoted:
			seen = 0
		}
	}
}
