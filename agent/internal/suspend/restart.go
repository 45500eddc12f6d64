package suspend

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/api"
)

// SuspendForRestart suspends the agent once the server is a replica that no failover needs (R19).
func (s *Suspender) SuspendForRestart(ctx context.Context) (resume func(), err error) {
	if s.MayStart != nil {
		if err := s.MayStart(ctx); err != nil {
			return nil, err
		}
	}
	return s.suspendWith(ctx, func() error { return s.trySuspendForRestart(ctx) })
}

func (s *Suspender) trySuspendForRestart(ctx context.Context) error {
	if err := cmp.Or(s.CheckReplica(), s.unrecorded()); err != nil { // before the role lock, which the reconcile loop needs to turn acknowledgements off
		return err
	}
	_, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	m := s.Memory.Get()
	m.HighWater = s.Server.Status().HighWater.String() // R27: the mark outlives the relay log
	if err := cmp.Or(s.CheckReplica(), s.unrecorded(), s.Remember(m)); err != nil {
		return err
	}
	s.Server.SetSuspended(true)
	return nil
}

// CheckReplica refuses the primary, and a server outside every host group.
func (s *Suspender) CheckReplica() error {
	switch p := s.Locator.Place(); {
	case p.Group == "":
		return api.Errorf(api.TaskRefused, "no keeper names a host group for %s", s.Database.Address())
	case p.Primary == s.Database.Address():
		return p.ErrPrimary()
	}
	return nil
}

// SuspendHeldPrimary suspends the agent of a primary that has not opened since its start, and so has no writers (R29).
func (s *Suspender) SuspendHeldPrimary(ctx context.Context) (resume func(), err error) {
	return s.suspendWith(ctx, func() error {
		_, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
		if err != nil {
			return err
		}
		defer release()
		switch now, p := s.Server.Status(), s.Locator.Place(); {
		case p.Switching():
			return p.ErrSwitch()
		case !now.Dead && !now.State.Reachable:
			return api.Errorf(api.NotReady, "%s does not answer", s.Database.Address())
		case !now.Dead && (!now.State.Fenced() || now.Memory.Admits(now.State)):
			return p.ErrPrimary()
		}
		s.Server.SetSuspended(true)
		return nil
	})
}
