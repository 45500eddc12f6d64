package suspend

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

// SuspendForRewind suspends the agent at once. Unlike a clone, a rewind takes the primary, which the keepers have fenced.
// A nil stamp skips the checks, for the recovery of an interrupted rewind.
func (s *Suspender) SuspendForRewind(ctx context.Context, stamp *api.Stamp) (resume func(), err error) {
	taken, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return nil, err
	}
	defer release()
	if stamp != nil {
		if err := s.mayRewind(taken, *stamp); err != nil {
			return nil, err
		}
	}
	s.Server.SetRewinding(true)
	s.Backups.Cancel(backuplock.ErrSwitch)
	return sync.OnceFunc(func() {
		if _, err := s.Server.Probe(context.Background()); err != nil { // no heartbeat may show the other data's position
			s.Log.Warn("the database server does not answer after the in-place PITR", "error", err)
		}
		s.Server.SetRewinding(false)
		s.Server.Recheck()
	}), nil
}

// mayRewind checks that the server takes no write, and will not. The caller holds the role lock.
func (s *Suspender) mayRewind(ctx context.Context, stamp api.Stamp) error {
	state, err := s.Server.Probe(ctx)
	switch m, clone := s.Memory.Get(), s.Server.Status().Clone; {
	case err != nil:
		return err
	case m.Stale(stamp): // R8
		return api.Errorf(api.StaleGeneration, "this agent has seen fencing token %s, the in-place PITR has %s", m.Stamp, stamp)
	case clone.Runs():
		return api.Errorf(api.TaskInProgress, "%s: %s", s.Database.Address(), clone.Why())
	case !state.ReadOnly:
		return api.Errorf(api.TaskRefused, "%s is writable, so its data is not replaced", s.Database.Address())
	}
	return nil
}

// AdmitRewound forgets what the agent knows about the abandoned data, and admits the running process as the primary (R29).
// The keepers have committed the rewind, so no replica's position counts against the server. The agent is suspended.
func (s *Suspender) AdmitRewound(ctx context.Context) error {
	taken, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	state, err := s.Server.Probe(taken)
	if err = errors.Join(err, statefile.Clear(s.Dir, statefile.Rewind)); err != nil {
		return err
	}
	s.Follower.ClearErrant()
	s.Alarms.SetAlarm("")
	m := s.Memory.Get()
	m.Admitted, m.Forked, m.Fork, m.Before = state.Started, false, "", ""
	return s.Remember(m) // the commit's new reign resets the high-water mark
}
