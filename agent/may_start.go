package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// startAfter is how long keepers must know of a primary's death without a failover before the server restarts as
// primary. A failover begins much sooner.
const startAfter = clock.Default

// MayStart returns nil if the dead server may start with the current ServerConf, otherwise the reason to wait. A
// replaced primary must truncate its unacknowledged transactions. A primary that keeps its role must not, because
// MariaDB also truncates recently acknowledged transactions. So the start waits for the keepers' decision. Starting
// earlier risks only a rebuild, so the keepers allow it when no replica is ready soon.
func (a *Agent) MayStart(ctx context.Context) error {
	err := a.mayStart(ctx)
	a.tuner.Starting(ctx)
	return err
}

func (a *Agent) mayStart(ctx context.Context) error {
	if a.server.Status().Clone.Suspended {
		return nil // the clone starts the server
	}
	select {
	case <-a.server.FirstCheck():
	default:
		return errors.New("this agent was just started, and has not looked at the server yet")
	}
	if !a.server.CheckDead(ctx) {
		return nil // running, or never seen
	}
	if m := a.memory.Get(); m.Host.Crashed && m.Flavor != api.FlavorMySQL && m.DataDir != "" && a.db.Dead(ctx, m.DataDir) {
		if err := replication.RewindRelayLogInfo(m); err != nil {
			a.log.Warn("relay-log.info cannot be repaired, so the server may not find its relay log after the power cut", "error", err)
		}
	}
	if err := a.aborted.Look(ctx); err != nil {
		return fmt.Errorf("the options for the server's crash recovery cannot be checked: %w", err)
	}
	if err := mayRestart(a.contact.Last(), a.server.Status(), time.Now()); err != nil {
		return err
	}
	return a.cutter.MayStart()
}

// mayRestart is MayStart's decision for a dead server.
func mayRestart(latest keepers.Answer, server health.Status, now time.Time) error {
	m := server.Memory
	heard := latest.Heard && latest.Answered.After(server.DiedAt) && now.Sub(latest.Answered) < keepers.MaxSilence
	settled := len(latest.Grants) == 0 || m.Stamp.Step == api.StepIdle || m.Stamp.Generation == 0
	known := min(now.Sub(server.DiedAt), now.Sub(latest.Since))
	alone := len(latest.Grants) > 0 && replication.PrimaryAlone(latest.Grants[0]) // no automatic failover follows
	switch {
	case m.Lost():
		return nil
	case !heard:
		return errors.New("no keeper has answered since the server died: whether it is still the primary is not known")
	case latest.NoFailover: // R52
		return nil
	case !settled:
		return fmt.Errorf("a switch is open, and takes the role away or gives it back (fencing token %s)", m.Stamp)
	case known < startAfter && !alone:
		return fmt.Errorf("the keepers have known for %v that the server is dead, and may take another within %v", known.Round(time.Millisecond), startAfter)
	}
	return nil
}
