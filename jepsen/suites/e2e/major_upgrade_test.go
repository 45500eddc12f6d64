package e2e

import (
	"context"
	"flag"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var upgradeTo = flag.String("upgrade-to", "", "directory of a server of the next major version, with its programs in bin")

func TestMajorUpgrade(t *testing.T)      { majorUpgrade(t, testkit.FlavorMariaDB) }
func TestMySQLMajorUpgrade(t *testing.T) { majorUpgrade(t, testkit.FlavorMySQL) }

// majorUpgrade follows docs/operate/upgrades.md and the steps that status names, under load.
func majorUpgrade(t *testing.T, flavor string) {
	if *upgradeTo == "" {
		t.Skip("needs -upgrade-to: `make soak ROWS=MajorUpgrade` runs it")
	}
	ctx := limit(t, 10*time.Minute)
	cfg := stage.Config{Proxies: 1}
	if flavor == testkit.FlavorMariaDB {
		cfg.ServerArgs = []string{"--collation-server=utf8mb4_general_ci"} // 11.8 has another default
	}
	set, err := stage.Set(ctx, newFleetOf(t, flavor), cfg)
	succeeds(t, err)
	s := &scene{set}
	s.healthy(t, ctx)
	l := s.underLightLoad(t, ctx)

	s.upgradeServer(t, ctx, 1)
	t.Log(s.complains(t, ctx, "WARNING", "point of no return", "Next step: upgrade"))
	s.refuses(t, ctx, "upgrade it first", "switchover", stage.Group, "--to", s.Servers[1].Addr(), "--dry-run")
	s.upgradeServer(t, ctx, 2)
	s.complains(t, ctx, "WARNING", "Next step: `zeroctl switchover", "no way back")
	s.ctl(t, ctx, exitOK, "switchover", stage.Group)
	l.more(t, ctx, 100)
	t.Log(s.complains(t, ctx, "There is no way back", "Next step: upgrade"))
	s.refuses(t, ctx, "older major version", "switchover", stage.Group, "--to", s.Servers[0].Addr(), "--dry-run")
	s.upgradeServer(t, ctx, 0)
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 0)
	l.more(t, ctx, 100)
	l.endUnnoticed(t, ctx, 2)
}

// upgradeServer starts the new programs on a replica's old files, and waits until the replica is back in the semi-sync set.
func (s *scene) upgradeServer(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	server, mariadb := s.Servers[i], s.Fleet.Flavor() == testkit.FlavorMariaDB
	s.stopCleanly(t, ctx, i)
	server.SetProgram(filepath.Join(*upgradeTo, "bin", filepath.Base(server.Command()[0])))
	s.startServer(t, ctx, i)
	if mariadb {
		out, err := exec.CommandContext(ctx, filepath.Join(*upgradeTo, "bin", "mariadb-upgrade"), "--no-defaults", "--socket="+server.Socket()).CombinedOutput()
		if err != nil {
			t.Fatalf("mariadb-upgrade: %v: %s", err, out)
		}
	}
	s.follows(t, ctx, i)
	_, replicas := s.others(t, ctx)
	s.recorded(t, ctx, replicas...)
	version, err := server.Value(ctx, "SELECT VERSION()")
	succeeds(t, err)
	t.Logf("%s runs %s", server.Name(), version)
}
