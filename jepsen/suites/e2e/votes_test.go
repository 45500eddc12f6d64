package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// TestVotesCanBeGiven: what would refuse a failover is said before the primary dies, and neither a proxy that dies with
// it nor a replica that died before keeps it from being replaced.
func TestVotesCanBeGiven(t *testing.T) {
	fleet.Variant(t, "TestFailover")
	t.Parallel()
	ctx := limit(t, 3*time.Minute)
	s := newScene(t, ctx, stage.Config{Switch: []string{"auto_ack_after: 0"}, KeeperArgs: []string{"--lost-after", "4s", "--remove-after", "5s"}})
	s.play(t, ctx, []act{
		{"the account of the probes is refused", s.probesRefused},
		{"a proxy dies with the primary", s.proxyDiesToo},
	})
	if !t.Failed() { // after it a server is missing, and nothing is healthy
		t.Run("a replica died before", func(t *testing.T) { s.replicaDiedBefore(t, ctx) })
	}
}

// probesRefused: status names the account while everything else is well, and is content when it is put right.
func (s *scene) probesRefused(t *testing.T, ctx context.Context) {
	hash, err := s.primary(t, ctx).Value(ctx, "SELECT authentication_string FROM mysql.user WHERE user='zero_probe'")
	if err == nil {
		err = s.primary(t, ctx).Exec(ctx, "SET PASSWORD FOR 'zero_probe'@'%' = PASSWORD('another')")
	}
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, ctx, settled, "status names it", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err == nil && (result.Code != exitUnhealthy || !strings.Contains(result.Stdout, "would not fail over automatically: 0 of 2 proxies could vote for it") || !strings.Contains(result.Stdout, "1045")) {
			err = fmt.Errorf("exit %d:\n%s", result.Code, result.Stdout)
		}
		return err
	})
	if err := s.primary(t, ctx).Exec(ctx, fmt.Sprintf("SET PASSWORD FOR 'zero_probe'@'%%' = '%s'", hash)); err != nil {
		t.Fatal(err)
	}
}

// proxyDiesToo: with one of two proxies gone at the same moment the vote of the other counts.
func (s *scene) proxyDiesToo(t *testing.T, ctx context.Context) {
	old := s.group(t, ctx).Writable
	died := time.Now()
	if err := errors.Join(s.Proxies[1].Kill(), s.Servers[old].Kill()); err != nil {
		t.Fatal(err)
	}
	record := s.replaced(t, ctx, died, old)
	if !strings.Contains(record.VoteRule, "without a vote: p2") {
		t.Errorf("the rule of the votes: %s", record.VoteRule)
	}
	eventually(t, ctx, settled, "status names the proxy that is missing", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err == nil && !strings.Contains(result.Stdout, "proxy p2 is missing since") {
			err = errors.New(result.Stdout)
		}
		return err
	})
	s.startServer(t, ctx, old)
	if err := s.Proxies[1].Start(ctx); err != nil {
		t.Fatal(err)
	}
	s.follows(t, ctx, old)
}

// replicaDiedBefore: one that is dead leaves the record, and the failover goes on with the other.
func (s *scene) replicaDiedBefore(t *testing.T, ctx context.Context) {
	old := s.group(t, ctx).Writable
	dead := (old + 1) % 3
	s.loses(t, ctx, dead)
	eventually(t, ctx, settled, "it leaves the record", func(ctx context.Context) error {
		if g := s.group(t, ctx); g.Datasources[dead].Replica != "" || len(g.Detail.Obstacles) != 0 {
			return fmt.Errorf("it is %q, obstacles %v", g.Datasources[dead].Replica, g.Detail.Obstacles)
		}
		return nil
	})
	died := time.Now()
	if err := s.Servers[old].Kill(); err != nil {
		t.Fatal(err)
	}
	if record := s.replaced(t, ctx, died, old); record.MayBeLost != "" || len(record.Replicas) != 1 {
		t.Errorf("may be lost: %q; replicas %+v", record.MayBeLost, record.Replicas)
	}
}

// replaced waits until another server is the primary, and returns the record.
func (s *scene) replaced(t *testing.T, ctx context.Context, died time.Time, old int) api.Switch {
	t.Helper()
	eventually(t, ctx, failedOver, "a failover", func(ctx context.Context) error {
		if g := s.group(t, ctx); g.Writable == old || g.OpenSwitch != "" {
			return fmt.Errorf("the primary is %d, the open switch %q, the last %q", g.Writable, g.OpenSwitch, g.LastSwitch)
		}
		return nil
	})
	record, err := s.record(ctx, s.group(t, ctx).LastSwitch)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range record.Steps {
		t.Logf("  %-12s %6.0f ms after the death %s", step.State, float64(step.Time.Sub(died).Microseconds())/1000, step.Note)
	}
	return record
}
