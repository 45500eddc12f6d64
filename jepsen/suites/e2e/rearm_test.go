package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Crashes in a row fail over without an operator, up to failovers_per_hour. The next primary to crash opens again.
func TestCrashesInARow(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	t.Parallel()
	ctx := limit(t, 3*time.Minute)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := newScene(t, ctx, stage.Config{Proxies: 1, Switch: []string{"failovers_per_hour: 2"}})
	primary := s.group(t, ctx).Writable
	for range 2 {
		must(s.Servers[primary].Kill())
		_, err := s.AwaitSuccessor(ctx, primary)
		must(err)
		primary, err = s.Rejoin(ctx)
		must(err)
		must(testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) error {
			if block := s.group(t, ctx).AckPending; block != nil && block.LimitedUntil.IsZero() {
				return fmt.Errorf("failover has not armed itself: %+v", block)
			}
			return nil
		}))
	}
	must(s.Servers[primary].Kill())
	killed := time.Now()
	must(testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error { return s.Agents[primary].Probe(ctx, "/startz") }))
	allowed := time.Since(killed)
	must(s.StartServer(ctx, primary))
	started := time.Since(killed)
	must(testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		if closed, err := s.Servers[primary].Value(ctx, "SELECT @@read_only + 0"); err != nil || closed != "0" {
			return fmt.Errorf("read_only is %q: %v", closed, err)
		}
		return nil
	}))
	must(s.Servers[primary].Exec(ctx, "CREATE DATABASE reopened"))
	t.Logf("after its crash the primary may start at %v, answers at %v, and commits at %v", allowed, started, time.Since(killed))
	if g := s.group(t, ctx); g.Writable != primary || g.AckPending == nil || g.AckPending.LimitedUntil.IsZero() {
		t.Errorf("want the same primary, and the limit: %+v", g)
	}
}
