package sites

import (
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestLostSite(t *testing.T)      { lostSite(t, "") }
func TestMySQLLostSite(t *testing.T) { lostSite(t, api.FlavorMySQL) }

// lostSite (R50): a cut-off site goes on writing, freezes on contact, and returns with those writes saved.
func lostSite(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := paired(t, flavor, 2), t.Context()
	force := command("promote", "--source-lost", "--reason", "fire")
	_, err := s.a.db.ExecContext(ctx, "CREATE TABLE notes (note VARCHAR(50) PRIMARY KEY)")
	succeeds(t, err)
	early := write(t, 20, s.a.db)
	early.agreeWith(s.b)
	s.b.refuses("writ", force...)
	s.b.refuses("standby", "site", "invite", "orders")

	s.link(fault.Rule{Cut: true})
	_, err = s.a.db.ExecContext(ctx, "INSERT INTO notes VALUES ('only the old site')")
	succeeds(t, err)
	s.b.await("lags", func(s api.Site) bool { return s.LagMS != nil && *s.LagMS > 5000 })
	s.b.refuses("--source-lost", command("promote")...)
	says(t, s.b.ctl(force...), "lost", "cannot fence")
	late := write(t, 20, s.b.db)

	s.link(farLink)
	s.a.await("freezes", func(s api.Site) bool { return s.Role == api.SiteFrozen && s.Extra != "" })
	patience.Eventually(t, "the old site refuses clients", func() bool { return s.a.db.PingContext(ctx) != nil })
	s.a.ctl(command("follow")...)
	s.a.awaitFollowing()
	saved := s.a.await("names its extra writes", func(s api.Site) bool { return s.ExtraFile != "" }).ExtraFile
	text, err := os.ReadFile(saved[strings.Index(saved, "/"):])
	succeeds(t, err)
	says(t, string(text), "only the old site")
	late.agreeWith(s.a, s.b)

	t.Log("a site without extra writes returns without a copy")
	pid := s.b.Servers[s.b.primary()].PID()
	s.link(fault.Rule{Cut: true})
	s.a.await("lags", func(s api.Site) bool { return s.LagMS != nil && *s.LagMS > 5000 })
	s.a.ctl(force...)
	last := write(t, 20, s.a.db)
	s.link(farLink)
	s.b.await("freezes", func(s api.Site) bool { return s.Role == api.SiteFrozen })
	s.b.ctl(command("follow")...)
	for _, c := range []clients{last, late, early} {
		c.agreeWith(s.b)
	}
	if s.b.Servers[s.b.primary()].PID() != pid {
		t.Error("the primary was copied again")
	}
}
