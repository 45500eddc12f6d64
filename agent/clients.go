package agent

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// clientsEvery is how often the agent reads the client view and retries enabling events.
const clientsEvery = 5 * time.Second

// eventsAgain is the pause before events are enabled on a server that was still read-only.
const eventsAgain = 200 * time.Millisecond

// hosting is an optional part of Database, which mysql.Server implements.
type hosting interface {
	// ClientView reads the settings, filters and events that clients depend on.
	ClientView(ctx context.Context) (api.ClientView, error)
	// WakeEvents enables the named events that replication disabled.
	WakeEvents(ctx context.Context, may mysql.Permit, names []string) ([]string, error)
}

// keepClients refreshes the client view and enables the old primary's events until ctx ends. It has its own goroutine,
// because ALTER EVENT waits for an acknowledgement like any commit.
func (a *Agent) keepClients(ctx context.Context) {
	db, able := a.db.(hosting)
	if !able {
		return
	}
	for told := false; ctx.Err() == nil; {
		pause := a.wakeEvents(ctx, db)
		_, err := a.clientView(ctx, db)
		failed := err != nil && ctx.Err() == nil && !errors.Is(err, mysql.ErrUnreachable) && !errors.Is(a.View().Trouble, mysql.ErrUnsupported)
		if failed && !told {
			a.log.Warn("cannot see what clients depend on: no switch compares it", "datasource", a.db.Address(), "error", err)
		}
		told = failed || told && err != nil
		select {
		case <-ctx.Done():
		case <-a.wake:
		case <-time.After(pause):
		}
	}
}

// clientView reads the view and caches it for heartbeats. The cache outlives the server, for comparison in a failover.
func (a *Agent) clientView(ctx context.Context, db hosting) (*api.ClientView, error) {
	ctx, cancel := context.WithTimeout(ctx, a.cfg.StateTimeout)
	defer cancel()
	view, err := db.ClientView(ctx)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clients = &view
	return &view, nil
}

// eventsToWake returns the events that the keepers want enabled here.
func eventsToWake(grants []api.Grant, address string) []string {
	for _, g := range grants {
		if g.Open && g.Primary.Address == address {
			return g.Events
		}
	}
	return nil
}

// wakeEvents enables the granted events and returns the pause until the next check.
func (a *Agent) wakeEvents(ctx context.Context, db hosting) time.Duration {
	a.mu.Lock()
	names := eventsToWake(a.grants, a.db.Address())
	a.mu.Unlock()
	if len(names) == 0 {
		a.warn(warnEvents, "")
		return clientsEvery
	}
	limited, cancel := context.WithTimeout(ctx, a.cfg.StateTimeout)
	defer cancel()
	woken, err := db.WakeEvents(limited, a.lease, names)
	if len(woken) > 0 {
		a.log.Info("enabled events that ran on the old primary", "events", strings.Join(woken, ", "))
	}
	switch {
	case err == nil:
		a.warn(warnEvents, "")
	case errors.Is(err, mysql.ErrEventsAsleep):
		a.warn(warnEvents, err.Error())
	case errors.Is(err, mysql.ErrFencedMeanwhile):
		return eventsAgain // a promotion is in flight
	case ctx.Err() == nil:
		a.log.Warn("events of the old primary may still be disabled here", "error", err)
	}
	return clientsEvery
}
