package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestStopsHold: zero starts no applier, scheduler or event that a person has stopped.
func TestStopsHold(t *testing.T) { stopsHold(t, testkit.FlavorMariaDB) }

func TestMySQLStopsHold(t *testing.T) {
	testkit.NeedMySQL(t)
	stopsHold(t, testkit.FlavorMySQL)
}

func stopsHold(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Servers: 3, Switch: []string{"auto_ack_after: 0"}})
	succeeds(t, err)
	s := &scene{set}
	s.notes(t, ctx)
	s.play(t, ctx, []act{
		{"appliers stay stopped until a switch needs them", s.appliersStayStopped},
		{"a scheduler stays off through switchovers", s.schedulerStaysOff},
		{"an event that is disabled just before a crash stays off", s.eventStaysDisabled},
	})
}

func (s *scene) appliersStayStopped(t *testing.T, ctx context.Context) {
	primary, replicas := s.others(t, ctx)
	succeeds(t, s.CaughtUp(ctx, primary))
	for _, i := range replicas {
		succeeds(t, s.Servers[i].Exec(ctx, s.Servers[i].SQL("STOP SLAVE")))
	}
	s.writes(t, ctx, "held", 3) // the receivers acknowledge
	succeeds(t, s.Agents[replicas[0]].Restart(ctx))
	for _, i := range replicas {
		s.complains(t, ctx, s.Servers[i].Addr()+" of host group "+stage.Group+": somebody has stopped its SQL thread")
		s.replicaSays(t, ctx, i, "Slave_IO_Running", "Yes", "Slave_SQL_Running", "No")
		s.counts(t, ctx, s.Servers[i], "held", 0)
	}
	s.recorded(t, ctx, replicas...)
	s.crash(t, ctx, primary)
	s.noted(t, ctx, "held", 3)
}

// crash kills the primary, waits for its successor, and brings all servers back.
func (s *scene) crash(t *testing.T, ctx context.Context, primary int) {
	t.Helper()
	succeeds(t, s.Servers[primary].Kill())
	eventually(t, ctx, rejoined, "a failover", func(ctx context.Context) error {
		if g := s.group(t, ctx); g.Writable == primary || g.OpenSwitch != "" {
			return fmt.Errorf("the primary is server %d, in switch %q", g.Writable, g.OpenSwitch)
		}
		return nil
	})
	s.startServer(t, ctx, primary)
	_, replicas := s.others(t, ctx)
	for _, i := range replicas {
		s.follows(t, ctx, i)
	}
}

const (
	tidyEvent  = stage.Database + ".tidy"
	tidyStatus = "SELECT CONCAT(status = 'ENABLED', ' ', @@event_scheduler) FROM information_schema.events WHERE event_name = 'tidy'"
)

func (s *scene) schedulerStaysOff(t *testing.T, ctx context.Context) {
	first, replicas := s.others(t, ctx)
	succeeds(t, s.Servers[first].Exec(ctx, "CREATE EVENT "+tidyEvent+" ON SCHEDULE EVERY 1 SECOND DO DELETE FROM "+stage.Database+".notes WHERE note = 'kept'"))
	succeeds(t, s.Servers[first].Exec(ctx, "SET GLOBAL event_scheduler = OFF"))
	s.says(t, ctx, first, "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'event_scheduler' OR info LIKE 'DELETE%'", "0")
	s.writes(t, ctx, "kept", 3)
	s.switchTo(t, ctx, replicas[0])
	s.says(t, ctx, replicas[0], tidyStatus, "1 OFF")
	s.healthy(t, ctx)
	s.noted(t, ctx, "kept", 3)

	succeeds(t, s.Servers[replicas[0]].Exec(ctx, "SET GLOBAL event_scheduler = ON"))
	s.says(t, ctx, replicas[0], "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note = 'kept'", "0")
	s.switchTo(t, ctx, first)
	s.says(t, ctx, first, tidyStatus, "1 ON")
}

func (s *scene) eventStaysDisabled(t *testing.T, ctx context.Context) {
	old := s.group(t, ctx).Writable
	s.says(t, ctx, old, "SELECT last_altered < NOW() FROM information_schema.events WHERE event_name = 'tidy'", "1") // the time has whole seconds
	resume := pause(t, ctx, s.Agents[old].Proc)                                                                      // so that it cannot see the statement
	succeeds(t, s.Servers[old].Exec(ctx, "ALTER EVENT "+tidyEvent+" DISABLE"), s.Servers[old].Kill())
	resume()
	s.complains(t, ctx, tidyEvent+": an ALTER EVENT just before the switch may have been a DISABLE")
	next := s.group(t, ctx).Writable
	s.says(t, ctx, next, tidyStatus, "0 ON")
	s.startServer(t, ctx, old)
	s.follows(t, ctx, old)
	succeeds(t, s.Servers[next].Exec(ctx, "ALTER EVENT "+tidyEvent+" DISABLE"))
}
