package agent

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/transport/api"
)

// sourceSilence is how long a replica may hear nothing before its lag is unknown. The source sends a heartbeat every half second,
// and a replica reports no lag over a half-open link.
const sourceSilence = 2 * time.Second

// ServesWrites returns nil while the server is writable under a lease, otherwise the reason. It does no I/O.
func (a *Agent) ServesWrites() error {
	return servesWrites(a.server.Status(), a.lease.Holds(), a.probeAge())
}

// ServesReads returns nil while the server replicates from its group's primary with a known lag of at most maxLag, otherwise
// the reason. A negative maxLag allows any known lag. ServesReads does no I/O.
func (a *Agent) ServesReads(maxLag time.Duration) error {
	now, p := a.server.Status(), a.locator.Place()
	verdict, filtersRead := a.clients.Verdict()
	switch r := now.State.Replication; {
	case p.Grant.Apart == api.ApartHandsOff:
		return errors.New("the server is in maintenance mode")
	case p.Grant.Apart != api.ApartObserver:
	case r != nil && r.SQLDelay > 0:
		return errors.New("the server is a delayed read replica")
	case len(verdict.Filters) > 0:
		return errors.New("the server is a filtered read replica")
	}
	switch err := servesReads(now, p.Primary, maxLag, a.probeAge()); {
	case err != nil:
		return err
	case verdict.Rows() != "":
		return errors.New("the server " + verdict.Rows())
	case !filtersRead:
		return errors.New("the agent has not read the server's replication filters yet")
	}
	return nil
}

// probeAge is how old the last probe may be. Probes are at most two heartbeats apart.
func (a *Agent) probeAge() time.Duration { return 2*a.contact.Interval() + time.Second }

func servesWrites(now health.Status, lease error, probeAge time.Duration) error {
	switch err := answers(now, probeAge); {
	case err != nil:
		return err
	case !now.State.Open():
		return errors.New("the server is read-only")
	}
	return lease
}

func servesReads(now health.Status, primary string, maxLag, probeAge time.Duration) error {
	r := now.State.Replication
	switch err := answers(now, probeAge); {
	case err != nil:
		return err
	case now.Unfit != "":
		return errors.New(now.Unfit)
	case r == nil || !now.State.ReadOnly:
		return errors.New("the server is no read-only replica")
	case primary == "":
		return errors.New("no keeper has named the server's host group")
	case r.Source() != primary:
		return fmt.Errorf("the server replicates from %s, and the primary is %s", r.Source(), primary)
	case !r.Running() || r.SecondsBehind < 0:
		return fmt.Errorf("the lag is unknown: receiving is %s, applying is %s", r.IORunning, r.SQLRunning)
	case now.SourceHeardMS < 0 || time.Duration(now.SourceHeardMS)*time.Millisecond > sourceSilence+time.Since(now.ProbedAt):
		return fmt.Errorf("the lag is unknown: the server hears nothing from %s", primary)
	}
	if lag := time.Duration(r.SecondsBehind) * time.Second; maxLag >= 0 && lag > maxLag {
		return fmt.Errorf("the lag is %v, above %v", lag, maxLag)
	}
	return nil
}

// answers fails unless the server has answered a recent probe.
func answers(now health.Status, probeAge time.Duration) error {
	switch age := time.Since(now.ProbedAt); {
	case now.Dead:
		return errors.New("the server is not running")
	case now.Trouble != nil:
		return fmt.Errorf("the server does not answer: %w", now.Trouble)
	case !now.State.Reachable:
		return errors.New("the server has not answered yet")
	case age > probeAge:
		return fmt.Errorf("the server last answered %v ago", age.Round(100*time.Millisecond))
	}
	return nil
}
