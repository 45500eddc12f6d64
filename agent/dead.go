package agent

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// deathNotice is how long a process's exit may lag behind the closing of its connections.
const deathNotice = 300 * time.Millisecond

var errDied = errors.New("the server's process has ended")

// whileAlive returns a context that also ends with the server's process, if that process can be found. A wait for a
// lease would otherwise miss the death.
func (a *Agent) whileAlive(ctx context.Context) (context.Context, func()) {
	alive, cancel := context.WithCancelCause(ctx)
	p, err := a.db.Attach(ctx, a.DataDir())
	if err != nil {
		return alive, func() { cancel(nil) }
	}
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case <-p.Gone:
			cancel(errDied)
		case <-alive.Done():
		}
	}()
	return alive, func() { cancel(nil); <-watched }
}

// unlessDead turns an order's error into ServerDead if the server is dead, so that keepers stop retrying.
func (a *Agent) unlessDead(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	wait := time.Duration(0)
	switch code, _ := api.CodeOf(err); code {
	case api.MySQLUnreachable, api.OutcomeUnknown:
		wait = deathNotice
	}
	for until := time.Now().Add(wait); !a.checkDead(ctx); {
		if ctx.Err() != nil || !time.Now().Before(until) {
			return err
		}
		pause := time.NewTimer(deadLook)
		select {
		case <-ctx.Done():
		case <-pause.C:
		}
		pause.Stop()
	}
	return api.Errorf(api.ServerDead, "%s is dead: %v", a.db.Address(), err)
}
