package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// rebuildTime is the timeout for rebuilding a server.
const rebuildTime = 30 * time.Second

// mend rebuilds each server with an errant alarm, as an operator would, and returns their number. Everything else must recover
// automatically, and so must a fleet that clones.
func (r *Run) mend(ctx context.Context) (int, error) {
	built := 0
	err := testkit.Poll(ctx, 200*time.Millisecond, func(attempt context.Context) error {
		g, err := r.Data.Group(attempt)
		if err != nil {
			return err
		}
		for i, d := range g.Datasources {
			if r.Data.clones() || i == g.Writable || !strings.Contains(d.Alarm, "does not follow") || !strings.Contains(d.Alarm, "errant") || g.OpenSwitch != "" {
				continue
			}
			if !d.ReadOnly {
				r.Violation("I4: %s has transactions of its own and is writable: %s", r.Data.Hosts[i].Name(), d.Alarm)
			}
			r.Timeline.Note("%s is built anew: %s", r.Data.Hosts[i].Name(), d.Alarm)
			if err := r.Data.Hosts[i].rebuild(ctx, r, r.Data.Hosts[g.Writable]); err != nil {
				return err
			}
			built++
		}
		verdict, err := r.Data.settled(attempt)
		if err == nil {
			err = verdict.Err()
		}
		if err == nil {
			err = r.Data.status(attempt)
		}
		return err
	})
	return built, err
}

// rebuild stops the agent, empties the server, lets it replicate all that the primary ever logged, and starts the agent.
func (h *DBHost) rebuild(ctx context.Context, r *Run, primary *DBHost) error {
	ctx, cancel := context.WithTimeout(ctx, rebuildTime)
	defer cancel()
	r.sampler.excuseFor(slices.Index(r.Data.Hosts, h), rebuildTime)
	if err := h.Agent.Stop(ctx); err != nil {
		return err
	}
	if err := h.KillServer(); err != nil {
		return err
	}
	h.host.mu.Lock()
	defer h.host.mu.Unlock()
	h.host.down = false
	if err := h.Wipe(ctx); err != nil {
		return err
	}
	if err := h.Start(ctx); err != nil {
		return err
	}
	h.ExpectEnd()
	agent, replication := r.Data.fleet.Accounts(dataSecret)
	if err := r.Data.fleet.InitAccounts(ctx, h.Maria, agent, replication); err != nil {
		return err
	}
	if err := h.Follow(ctx, primary.Maria, replication); err != nil {
		return err
	}
	if err := h.WaitCaughtUp(ctx, primary.Maria); err != nil {
		return err
	}
	// Restart with replication stopped, so that the agent does not suspect an automatic start of replication.
	if err := errors.Join(h.Maria.Kill(), h.Start(ctx)); err != nil {
		return err
	}
	h.ExpectEnd()
	if err := h.Agent.Launch(); err != nil {
		return err
	}
	return testkit.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error { // the keepers still hold the agent's old report
		g, err := r.Data.Group(ctx)
		if err != nil {
			return err
		}
		if alarm := g.Datasources[slices.Index(r.Data.Hosts, h)].Alarm; strings.Contains(alarm, "errant") {
			return fmt.Errorf("%s was built anew, and: %s", h.Name(), alarm)
		}
		return nil
	})
}

// mendedAfter runs n, rebuilds errant servers and requires a healthy fleet.
func mendedAfter(n nemesis) nemesis {
	return after(n, wholeAgain+rebuildTime, func(ctx context.Context, r *Run) error {
		built, err := r.mend(ctx)
		r.Data.rebuilt += built
		r.Stat("servers_built_anew", r.Data.rebuilt)
		return err
	})
}

// errantAlarms are the log lines expected until an errant server is rebuilt.
var errantAlarms = slices.Concat(fencing, noSuccessor, []string{`\[ERROR\] zeroagent\.agent: this server needs a person: .*errant transactions`})

// cloneLines are the log lines expected about an old MySQL primary whose recovery committed what no replica has.
// A MySQL replica also follows no source that it cannot ask for its transactions.
var cloneLines = []string{
	`\[ERROR\] zeroagent\.agent: this server needs a person: .*errant transactions`,
	`\[ERROR\] zeroagent\.agent: this server needs a person: .*is not compared with its source yet: .*not reachable`,
}

// noSuccessor is the log line of a group that waits for its primary.
var noSuccessor = []string{
	fmt.Sprintf(`\[ERROR\] zerokeeper\.keeper: the primary is gone, and there is nobody to take its place: group=%s .*`, dataGroup),
}
