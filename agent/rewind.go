package agent

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Answer adds a request of the keepers that has an answer. Call Answer before the link to the keepers starts.
func Answer[B, A any](a *Agent, request string, f func(context.Context, B) (A, error), required ...string) {
	a.handlers[request] = handle(a, func(ctx context.Context, _ *wire.Request, body B) (A, error) { return f(ctx, body) }, required...)
}

// ReportNow is Report for a state that the keepers wait for.
func (a *Agent) ReportNow(r api.TaskReport) {
	a.Report(r)
	a.contact.Hurry()
}

// SuspendForRewind leaves the server to a rewind until resume is called. Meanwhile the agent refuses orders, makes the server
// neither writable nor a replica, archives nothing, and draws no conclusion from the server's restarts.
//
// The server must be read-only, and stamp must be current (R8). Only the recovery of an interrupted rewind passes no stamp.
func (a *Agent) SuspendForRewind(ctx context.Context, stamp *api.Stamp) (resume func(), err error) {
	taken, release, err := a.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return nil, err
	}
	defer release()
	if stamp != nil {
		if err := a.mayRewind(taken, *stamp); err != nil {
			return nil, err
		}
	}
	a.server.SetRewinding(true)
	a.backups.recall(ErrSwitch)
	return sync.OnceFunc(func() {
		if _, err := a.server.Probe(context.Background()); err != nil { // no heartbeat may show the other data's position
			a.log.Warn("the database server does not answer after the rewind", "error", err)
		}
		a.server.SetRewinding(false)
		a.server.Recheck()
	}), nil
}

// mayRewind checks that the server takes no write, and will not. The caller holds the role lock.
func (a *Agent) mayRewind(ctx context.Context, stamp api.Stamp) error {
	s, err := a.server.Probe(ctx)
	switch m, clone := a.memory.Get(), a.server.Status().Clone; {
	case err != nil:
		return err
	case m.Stale(stamp): // R8
		return api.Errorf(api.StaleGeneration, "this agent has seen stamp %s, the rewind has %s", m.Stamp, stamp)
	case clone.Runs():
		return api.Errorf(api.TaskInProgress, "%s: %s", a.db.Address(), clone.Why())
	case !s.ReadOnly:
		return api.Errorf(api.TaskRefused, "%s is writable, so its data is not replaced", a.db.Address())
	}
	return nil
}

// AdmitRewound forgets what the agent knows about the abandoned data, and admits the running process as the primary (R29).
// The keepers have committed the rewind, so no replica's position counts against the server. The agent is suspended.
func (a *Agent) AdmitRewound(ctx context.Context) error {
	taken, release, err := a.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	s, err := a.server.Probe(taken)
	if err = errors.Join(err, a.restarts.Forget()); err != nil {
		return err
	}
	a.follower.ClearErrant()
	a.alarms.SetAlarm("")
	m := a.memory.Get()
	m.Admitted, m.Forked, m.Fork, m.Before = s.Started, false, "", ""
	return a.remember(m) // the commit's new reign resets the high-water mark
}

// Abandoned reports whether the server's data belongs to a history that a rewind gave up (R31).
func (a *Agent) Abandoned() bool { return a.memory.Get().IsAbandoned() }

func (a *Agent) errAbandoned(code api.Code) error {
	return api.Errorf(code, "%s has the history that a rewind abandoned, and needs a clone", a.db.Address())
}
