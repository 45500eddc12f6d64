package replicas

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// A MySQL server that shuts down answers OK to the commits that still wait for a replica. So every transaction in its closed
// binary log counts as acknowledged, until a recorded replica has it (R32).

// afterShutdown returns the transactions that count as acknowledged after one more shutdown. A later log includes an earlier one,
// unless the server was restored in between.
func afterShutdown(owed, closedLog string) string {
	if closedLog == "" {
		return owed
	}
	closed := position.Read(closedLog)
	if earlier := position.Read(owed); earlier.Err() == nil {
		closed = closed.Union(earlier)
	}
	return closed.String()
}

// NoteShutdown records the set of the primary's closed binary log. Without a closed log it does nothing.
func (r *Record) NoteShutdown(ctx context.Context, g *fsm.HostGroup, closedLog string) error {
	owed := afterShutdown(g.Shutdown.Position, closedLog)
	if !g.IsMySQL() || owed == g.Shutdown.Position {
		return nil
	}
	err := propose.Report(ctx, r.Env, &fsm.SetShutdown{Group: g.Name, Committed: g.Committed, Previous: g.Shutdown.Position, Position: owed})
	if now := r.Env.Store.State().Group(g.Name); errors.Is(err, api.ErrStaleGeneration) && now != nil && now.Shutdown.Position == owed {
		return nil // a heartbeat and a fence's answer have brought the same news
	}
	if err == nil {
		r.Env.Log.Warn("the primary was shut down: a lossless failover needs all of its binary log", "group", g.Name, "log", position.Brief(owed))
	}
	return err
}

// ShutdownRisk describes what a shutdown of the primary may have confirmed beyond the set has, or returns "".
func (r *Record) ShutdownRisk(g *fsm.HostGroup, has gtid.Set) string {
	primary := g.Primary()
	owed := position.Read(afterShutdown(g.Shutdown.Position, r.Presence.Agent(primary).ClosedLog)) // the record may lag behind the heartbeat
	switch lacks := owed.Minus(has); {
	case owed.Empty() || lacks.Empty():
		return ""
	case owed.Err() != nil:
		return primary + " was shut down, which confirms commits that no replica has, and its agent cannot read its binary log"
	default:
		return fmt.Sprintf("%s may have confirmed %s in its shutdown, and no replica has that", primary, position.Text(lacks))
	}
}

// shutdownCovered clears the record of a shutdown once the primary is open again and a member has what it confirmed.
func (v recordView) shutdownCovered(now time.Time) *fsm.SetShutdown {
	g, p := v.group, v.beats[v.primary]
	owed := g.Shutdown.Position
	if position.Check(owed) != nil {
		if time.Duration(p.UptimeS)*time.Second > now.Sub(display.Time(g.Shutdown.Since)) {
			return nil // the heartbeat is of the process that was shut down
		}
		owed = p.PositionBefore
	}
	if g.Shutdown.Position == "" || p.Restart != nil || v.memberWith("", owed) == "" {
		return nil
	}
	return &fsm.SetShutdown{Group: g.Name, Committed: g.Committed, Previous: g.Shutdown.Position}
}
