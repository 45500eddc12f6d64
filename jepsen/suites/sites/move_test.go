package sites

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPlannedMove(t *testing.T) { plannedMove(t, "") }

func TestMySQLPlannedMove(t *testing.T) {
	fleet.Variant(t, "TestPlannedMove")
	plannedMove(t, api.FlavorMySQL)
}

// plannedMove (R48): a move and the way back lose no write, and restart no server.
func plannedMove(t *testing.T, flavor string) {
	s := paired(t, flavor, 2)
	c := write(t, 20, s.a.db, s.b.db)
	before := s.pids()
	for _, way := range [][2]*site{{s.a, s.b}, {s.b, s.a}} {
		from, to := way[0], way[1]
		to.onlyReads()
		from.exportsLag(api.SiteMain)
		to.exportsLag(api.SiteStandby)
		succeeds(t, from.Healthy(t.Context()))
		succeeds(t, to.Healthy(t.Context()))
		to.ctl(command("promote")...)
		c.awaitWrites(10)
		from.awaitFollowing()
	}
	c.agreeWith(s.a, s.b)
	if !slices.Equal(before, s.pids()) {
		t.Error("a server has restarted")
	}
}

// exportsLag waits until the leader's metrics have the site's role and the standby's lag.
func (x *site) exportsLag(role string) {
	x.t.Helper()
	want := regexp.MustCompile(`(?s)\nzero_keeper_site_lag_seconds\{.*\nzero_keeper_site_role_info\{[^}]*role="` + role + `"`)
	patience.Await(x.t, "the metrics of "+x.name, func(ctx context.Context) error {
		leader, err := x.fleet.Leader(ctx)
		if err != nil {
			return err
		}
		_, metrics, err := fleet.Get(ctx, leader.URL("/metrics"))
		if err == nil && !want.Match(metrics) {
			err = fmt.Errorf("nothing matches %s", want)
		}
		return err
	})
}

func (x *site) onlyReads() {
	x.t.Helper()
	var n int
	succeeds(x.t, x.db.QueryRowContext(x.t.Context(), "SELECT COUNT(*) FROM "+load.Table).Scan(&n))
	_, err := x.db.ExecContext(x.t.Context(), "DELETE FROM "+load.Table)
	if err == nil {
		x.t.Fatalf("the standby %s has taken a write", x.name)
	}
	says(x.t, err.Error(), "1290.*standby")
}

func TestSwitchesWithinSites(t *testing.T)      { switchesWithinSites(t, "") }
func TestMySQLSwitchesWithinSites(t *testing.T) { switchesWithinSites(t, api.FlavorMySQL) }

// switchesWithinSites (R49): each site switches and fails over, and the standby logs nothing that would refuse a move.
func switchesWithinSites(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s := paired(t, flavor, 3)
	c := write(t, 20, s.a.db, s.b.db)
	for _, x := range []*site{s.b, s.a} {
		succeeds(t, x.Healthy(t.Context()))
		x.ctl("switchover", stage.Group, "--reason", "patch")
		c.awaitWrites(60)
		s.b.awaitFollowing()
		old, err := x.Rejoin(t.Context())
		succeeds(t, err)
		succeeds(t, x.Servers[old].Kill())
		_, err = x.AwaitSuccessor(t.Context(), old)
		succeeds(t, err)
		c.awaitWrites(60)
		s.b.awaitFollowing()
		_, err = x.Rejoin(t.Context())
		succeeds(t, err)
	}
	s.b.ctl(command("promote")...)
	c.awaitWrites(10)
	c.agreeWith(s.a, s.b)
}
