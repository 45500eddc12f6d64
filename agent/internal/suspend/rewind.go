package suspend

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/api"
)

// SuspendForRewind suspends the agent at once. Unlike a clone, a rewind takes the primary, which the keepers have fenced.
// A nil stamp skips the checks, for the recovery of an interrupted rewind.
func (h *Handover) SuspendForRewind(ctx context.Context, stamp *api.Stamp) (resume func(), err error) {
	taken, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return nil, err
	}
	defer release()
	if stamp != nil {
		if err := h.mayRewind(taken, *stamp); err != nil {
			return nil, err
		}
	}
	h.Server.SetRewinding(true)
	h.Backups.Cancel(backuplock.ErrSwitch)
	return sync.OnceFunc(func() {
		if _, err := h.Server.Probe(context.Background()); err != nil { // no heartbeat may show the other data's position
			h.Log.Warn("the database server does not answer after the rewind", "error", err)
		}
		h.Server.SetRewinding(false)
		h.Server.Recheck()
	}), nil
}

// mayRewind checks that the server takes no write, and will not. The caller holds the role lock.
func (h *Handover) mayRewind(ctx context.Context, stamp api.Stamp) error {
	s, err := h.Server.Probe(ctx)
	switch m, clone := h.Memory.Get(), h.Server.Status().Clone; {
	case err != nil:
		return err
	case m.Stale(stamp): // R8
		return api.Errorf(api.StaleGeneration, "this agent has seen stamp %s, the rewind has %s", m.Stamp, stamp)
	case clone.Runs():
		return api.Errorf(api.TaskInProgress, "%s: %s", h.Database.Address(), clone.Why())
	case !s.ReadOnly:
		return api.Errorf(api.TaskRefused, "%s is writable, so its data is not replaced", h.Database.Address())
	}
	return nil
}

// AdmitRewound forgets what the agent knows about the abandoned data, and admits the running process as the primary (R29).
// The keepers have committed the rewind, so no replica's position counts against the server. The agent is suspended.
func (h *Handover) AdmitRewound(ctx context.Context) error {
	taken, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	s, err := h.Server.Probe(taken)
	if err = errors.Join(err, h.Restarts.Forget()); err != nil {
		return err
	}
	h.Follower.ClearErrant()
	h.Alarms.SetAlarm("")
	m := h.Memory.Get()
	m.Admitted, m.Forked, m.Fork, m.Before = s.Started, false, "", ""
	return h.Remember(m) // the commit's new reign resets the high-water mark
}
