package sites

import (
	"os"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/release"
)

// TestReleasedSites upgrades a pair that a release has made, one site at a time. Each standby starts from its directories alone,
// follows without a new copy, and takes over the writes.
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
			programs := [2]string{t.TempDir(), t.TempDir()}
			for _, dir := range programs {
				succeeds(t, fleet.LinkPrograms(dir, release.Dir(today, name)))
			}
			s := newSceneWith(t, "", fleet.Core, programs)
			s.edition = fleet.Released
			s.pair(2)
			says(t, s.b.ctl("version"), name)
			c := write(t, 20, s.a.db, s.b.db)
			before := s.pids()
			for _, way := range [][2]*site{{s.a, s.b}, {s.b, s.a}} {
				from, to := way[0], way[1]
				to.restartWith(today)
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

// restartWith stops all of zero's daemons before it starts other programs, so that no state survives in memory.
func (x *site) restartWith(programs string) {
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
	links, err := x.fleet.BinDir(ctx)
	succeeds(x.t, err)
	succeeds(x.t, fleet.LinkPrograms(links, programs))
	succeeds(x.t, fleet.StartAll(ctx, x.Keepers...))
	succeeds(x.t, fleet.StartAll(ctx, x.Agents...))
	succeeds(x.t, fleet.StartAll(ctx, x.Proxies...))
}
