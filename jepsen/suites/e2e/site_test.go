package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// TestSiteLost: two of three keepers and the primary are lost together, under load. An operator types
// what the programs tell him, and no SQL.
func TestSiteLost(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1})
	s.play(t, ctx, []act{
		{"keepers and primary lost together", s.siteLost},
		{"stop", s.stopAll},
	})
}

func (s *scene) siteLost(t *testing.T, ctx context.Context) {
	l := s.underLoad(t, ctx)
	lost, last, primary := s.Keepers[:2], s.Keepers[2], s.Servers[0].Addr()
	for _, k := range s.Keepers { // the last one is stopped to be recovered
		if err := k.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	s.loses(t, ctx, 0)
	s.zerokeeper(t, ctx, "recover", "--data", filepath.Join(last.Dir(), "data"), "--listen", last.Addr(), "--alone", "--yes")
	if err := last.Start(ctx); err != nil {
		t.Fatal(err)
	}
	eventually(t, ctx, settled, "the group waits for the lost primary alone", func(ctx context.Context) error {
		if g := s.group(t, ctx); !slices.Equal(g.Waits, []string{primary + ": its agent is silent"}) {
			return fmt.Errorf("frozen %q, waits for %q", g.Frozen, g.Waits)
		}
		return nil
	})

	thaw := []string{"group", "thaw", stage.Group, "--reason", "its site burnt", "--yes", "--primary"}
	has(t, "naming a replica", s.ctl(t, ctx, exitRefused, append(thaw, s.Servers[1].Addr())...).Stderr, "--primary "+primary)
	has(t, "the thaw", s.ctl(t, ctx, exitOK, append(thaw, primary)...).Stdout, "(most)", "--failover --policy available")
	failover := []string{"switch", "start", "--group", stage.Group, "--failover", "--reason", "its site burnt"}
	has(t, "a lossless failover", s.ctl(t, ctx, exitRefused, failover...).Stderr, "that agent is silent", "--policy available")
	has(t, "the failover", s.ctl(t, ctx, exitOK, append(failover, "--policy", api.PolicyAvailable)...).Stdout, "Done: the primary of "+stage.Group+" moved")
	l.more(t, ctx, 50)

	// The site was not lost: its keepers, agent and server come back with all that they had.
	startKeepers(t, ctx, lost)
	started := make(chan error, 1)
	go func() { started <- s.Agents[0].Start(ctx) }() // it is ready when its server is
	eventually(t, ctx, settled, "status names the other group", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err == nil && !strings.Contains(result.Stdout+result.Stderr, "Two groups live") {
			err = fmt.Errorf("exit %d:\n%s%s", result.Code, result.Stdout, result.Stderr)
		}
		return err
	})
	for _, k := range lost { // both first: a new keeper joins nobody while two groups answer
		if err := errors.Join(k.Kill(), os.RemoveAll(filepath.Join(k.Dir(), "data"))); err != nil {
			t.Fatal(err)
		}
	}
	startKeepers(t, ctx, lost)
	s.startServer(t, ctx, 0)
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	s.follows(t, ctx, 0)
	l.goesOn(t, ctx)
}
