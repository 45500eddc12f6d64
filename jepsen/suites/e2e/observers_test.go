package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestSingleObserverTakesOver(t *testing.T) {
	fleet.Variant(t, "TestFailover")
	observersTakeOver(t, testkit.FlavorMariaDB, 1)
}

func TestMySQLObserversTakeOver(t *testing.T) {
	fleet.Variant(t, "TestSingleObserverTakesOver")
	observersTakeOver(t, testkit.FlavorMySQL, 2)
}

// observersTakeOver loses servers 0 and 1, promotes an observer, and moves back when they have returned.
func observersTakeOver(t *testing.T, flavor string, count int) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Servers: 2 + count, Proxies: 1})
	succeeds(t, err)
	s := &scene{set}
	s.notes(t, ctx)
	var observers []string
	for _, server := range s.Servers[2:] {
		observers = append(observers, server.Addr())
	}
	s.pushWith(t, ctx, "    observers: "+strings.Join(observers, ",")+"\n")
	s.recorded(t, ctx, 1)
	s.writes(t, ctx, "before", 3)
	succeeds(t, s.CaughtUp(ctx, 0))
	succeeds(t, s.Agents[0].Kill(), s.Agents[1].Kill(), s.Servers[0].Kill(), s.Servers[1].Kill())

	s.complains(t, ctx, "--policy available --to "+observers[0])
	s.ctl(t, ctx, exitOK, "group", "drop-replica", stage.Group, s.Servers[1].Addr(), "--reason", "fire")
	s.ctl(t, ctx, exitOK, "failover", stage.Group, "--policy", "available", "--to", observers[0], "--reason", "fire")
	s.writes(t, ctx, "far", 3)
	record, err := s.record(ctx, s.group(t, ctx).LastSwitch)
	succeeds(t, err)
	has(t, "the possible loss", record.MayBeLost, "no commit has waited for the read replica")

	for i := range 2 {
		succeeds(t, s.Agents[i].Launch())
		s.startServer(t, ctx, i)
	}
	s.recorded(t, ctx, []int{0, 1, 3}[:1+count]...)
	s.ctl(t, ctx, exitOK, "switch", "ack", record.ID)
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 0)
	s.recorded(t, ctx, 1)
	s.writes(t, ctx, "back", 3)
	succeeds(t, s.CaughtUp(ctx, 0))
	for _, note := range []string{"before", "far", "back"} {
		s.counts(t, ctx, s.Servers[0], note, 3)
		s.counts(t, ctx, s.Servers[2], note, 3)
	}
}
