package sites

import (
	"os"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/release"
)

// TestReleasedSites upgrades a pair that the last release has made one site at a time, and that of an older release at once.
// Each standby starts from its directories alone, follows without a new copy, and takes over the writes.
func TestReleasedSites(t *testing.T) {
	today := os.Getenv("ZERO_BIN")
	if today == "" {
		t.Skip("NOT TESTED: `make sites` builds the releases and runs this test")
	}
	for _, name := range release.Names() {
		if !release.HasSites(name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			fleet.OldData(t, name)
			inTurn := name == release.Newest()
			programs := [2]string{t.TempDir(), t.TempDir()}
			for _, dir := range programs {
				succeeds(t, fleet.LinkPrograms(dir, release.Dir(today, name)))
			}
			s := newSceneWith(t, "", fleet.Core, programs)
			if !inTurn {
				s.edition = fleet.Edition{Number: 3, Because: "every release with sites knows it"}
			}
			s.pair(2)
			says(t, s.b.ctl("version"), name)
			before := s.pids()
			if !inTurn {
				s.a.stopDaemons()
				s.b.stopDaemons()
				s.a.startDaemons(today)
				s.b.startDaemons(today)
			}
			c := write(t, 20, s.a.db, s.b.db)
			for _, way := range [][2]*site{{s.a, s.b}, {s.b, s.a}} {
				from, to := way[0], way[1]
				if inTurn {
					to.stopDaemons()
					to.startDaemons(today)
				}
				to.awaitFollowing()
				succeeds(t, to.Healthy(t.Context()))
				to.onlyReads()
				to.ctl(command("promote")...)
				c.awaitWrites(10)
				from.awaitFollowing()
			}
			c.agreeWith(s.a, s.b)
			if !slices.Equal(before, s.pids()) {
				t.Error("a server has restarted")
			}
		})
	}
}

// stopDaemons stops all of zero's daemons, so that no state survives in memory.
func (x *site) stopDaemons() {
	ctx := x.t.Context()
	for _, p := range x.Proxies {
		succeeds(x.t, p.Stop(ctx))
	}
	for _, k := range x.Keepers {
		succeeds(x.t, k.Stop(ctx))
	}
	for _, a := range x.Agents {
		succeeds(x.t, a.Stop(ctx))
	}
}

func (x *site) startDaemons(programs string) {
	ctx := x.t.Context()
	links, err := x.fleet.BinDir(ctx)
	succeeds(x.t, err)
	succeeds(x.t, fleet.LinkPrograms(links, programs))
	succeeds(x.t, fleet.StartAll(ctx, x.Keepers...))
	succeeds(x.t, fleet.StartAll(ctx, x.Agents...))
	succeeds(x.t, fleet.StartAll(ctx, x.Proxies...))
}
