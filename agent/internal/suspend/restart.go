package suspend

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/api"
)

// SuspendForRestart suspends the agent once the server is a replica that no failover needs (R19).
func (h *Handover) SuspendForRestart(ctx context.Context) (resume func(), err error) {
	if h.MayStart != nil {
		if err := h.MayStart(ctx); err != nil {
			return nil, err
		}
	}
	return h.suspendWith(ctx, func() error { return h.trySuspendForRestart(ctx) })
}

func (h *Handover) trySuspendForRestart(ctx context.Context) error {
	if err := cmp.Or(h.CheckReplica(), h.unrecorded()); err != nil { // before the role lock, which the reconcile loop needs to turn acknowledgements off
		return err
	}
	_, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	m := h.Memory.Get()
	m.HighWater = h.Server.Status().HighWater.String() // R27: the mark outlives the relay log
	if err := cmp.Or(h.CheckReplica(), h.unrecorded(), h.Remember(m)); err != nil {
		return err
	}
	h.Server.SetSuspended(true)
	return nil
}

// CheckReplica refuses the primary, and a server outside every host group.
func (h *Handover) CheckReplica() error {
	switch p := h.Locator.Place(); {
	case p.Group == "":
		return api.Errorf(api.TaskRefused, "no keeper names a host group for %s", h.Database.Address())
	case p.Primary == h.Database.Address():
		return p.ErrPrimary()
	}
	return nil
}

// SuspendHeldPrimary suspends the agent of a primary that has not opened since its start, and so has no writers (R29).
func (h *Handover) SuspendHeldPrimary(ctx context.Context) (resume func(), err error) {
	return h.suspendWith(ctx, func() error {
		_, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
		if err != nil {
			return err
		}
		defer release()
		switch now, p := h.Server.Status(), h.Locator.Place(); {
		case p.Switching():
			return p.ErrSwitch()
		case !now.Dead && !now.State.Reachable:
			return api.Errorf(api.NotReady, "%s does not answer", h.Database.Address())
		case !now.Dead && (!now.State.ReadOnly || now.Memory.Admits(now.State)):
			return p.ErrPrimary()
		}
		h.Server.SetSuspended(true)
		return nil
	})
}
