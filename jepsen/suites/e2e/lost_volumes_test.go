package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestLostVolumes(t *testing.T) { lostVolumes(t, testkit.FlavorMariaDB) }

func TestMySQLLostVolumes(t *testing.T) {
	testkit.NeedMySQL(t)
	lostVolumes(t, testkit.FlavorMySQL)
}

// lostVolumes empties the primary together with its agent's directory, then both replicas (R42), and then the keepers (R25).
func lostVolumes(t *testing.T, flavor string) {
	fleet.Variant(t, "TestSupervise")
	t.Parallel()
	ctx := limit(t, 15*time.Minute)
	s := startSupervised(t, ctx, flavor)

	// The agent has no identity, so its server must stay down, or it would prevent the failover.
	old := s.primary(t, ctx)
	s.ctl(t, ctx, "brake", "on", "--reason", "until the volume is initialised")
	old.kill(t)
	succeeds(t, os.RemoveAll(old.file("")), old.Launch())
	replicas := func(primary *pod) []*pod {
		return slices.DeleteFunc(slices.Clone(s.pods), func(p *pod) bool { return p == primary })
	}
	eventually(t, ctx, filled, "the initialisation", func(context.Context) error {
		if !strings.Contains(old.LogTail(20), "once its agent has enrolled") {
			return errors.New("its log does not say so")
		}
		return nil
	})
	s.ctl(t, ctx, "brake", "off")
	s.writesGoOn(t, ctx)
	t.Log("the primary is replaced")

	// The primary restarts, and its only semi-sync replica returns empty too.
	primary := s.primary(t, ctx)
	for _, p := range replicas(old) {
		p.kill(t)
		if p != primary {
			succeeds(t, os.RemoveAll(p.file("mysql")))
		}
	}
	for _, p := range replicas(old) {
		succeeds(t, p.Launch())
	}
	s.ctl(t, ctx, "trust", "revoke", "agent", old.Name())
	s.ready(t, ctx)

	keeper := s.Keepers()[0]
	succeeds(t, keeper.Kill(), os.RemoveAll(filepath.Join(keeper.Dir(), "data")), keeper.Start(ctx))
	s.apply(t, ctx)
	s.ready(t, ctx)
	s.nothingLost(t, ctx)
}

// Nothing then proves that the replicas have every write, so the failover is the operator's decision.
func TestLostKeepersAndPrimary(t *testing.T) {
	fleet.Variant(t, "TestSupervise")
	t.Parallel()
	ctx := limit(t, 15*time.Minute)
	s := startSupervised(t, ctx, testkit.FlavorMariaDB)
	s.handsOver(t, ctx)
	keeper, old := s.Keepers()[0], s.primary(t, ctx)
	succeeds(t, keeper.Kill())
	old.kill(t)
	succeeds(t, os.RemoveAll(filepath.Join(keeper.Dir(), "data")), os.RemoveAll(old.file("")), keeper.Start(ctx), old.Launch())
	eventually(t, ctx, filled, "the empty server", s.root(t, old).PingContext)
	if _, err := s.Ctl(ctx, "containers", "apply", "--dir", s.secrets, "--servers", s.servers(), "--wait", "15s"); err == nil {
		t.Fatal("the group has opened by itself")
	}
	s.ctl(t, ctx, "group", "thaw", "db", "--primary", old.address, "--reason", "its volume is lost", "--yes")
	eventually(t, ctx, settled, "the failover", func(context.Context) error {
		_, err := s.Ctl(ctx, "failover", "db", "--policy", "available", "--reason", "its volume is lost")
		return err
	})
	s.apply(t, ctx)
	s.ready(t, ctx)
	s.nothingLost(t, ctx)
}
