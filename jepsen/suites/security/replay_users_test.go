package security

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	replay "github.com/zerokeeper/zero/transport/markers"
)

func TestReplayUsers(t *testing.T) { replayUsers(t, testkit.FlavorMariaDB) }

func TestMySQLReplayUsers(t *testing.T) { replayUsers(t, testkit.FlavorMySQL) }

// replayUsers follows the markers from their creation to their removal.
func replayUsers(t *testing.T, flavor string) {
	fleet.Variant(t, "TestUsers")
	s, ctx := newUserSite(t, flavor, stage.Config{Proxies: 1, Servers: 2, ProxyArgs: []string{"--rehearse-every", "1s"}}), t.Context()
	warns := func(text string) {
		t.Helper()
		await(t, func(ctx context.Context) error {
			r, err := s.Fleet.ZeroctlInput(ctx, "", "status")
			return expect(err == nil && r.Code != 0 && strings.Contains(strings.Join(strings.Fields(r.Stdout), " "), text), "status: %v\n%s", err, r.Stdout)
		})
		s.says(5, "zeroctl user replay", "", "status")
	}
	s.says(64, "no user has replay", "", "user replay")
	s.says(0, "Replay is on", "", "user replay app --existing")
	warns(string(replay.Missing))
	script := s.says(0, replay.Create("app"), "", "user replay app --print-sql")
	must(t, s.Servers[0].Exec(ctx, strings.Split(strings.TrimSuffix(script, ";\n"), ";\n")...))
	must(t, s.Healthy(ctx))

	password, table := s.password("user add Web-1 --database shop --replay"), replay.Table("Web-1")
	s.says(0, "yes", "", "user list")
	must(t, s.Servers[0].Exec(ctx, "ALTER TABLE "+table+" ENGINE = MyISAM"))
	warns(string(replay.NotInnoDB))
	s.says(0, "2 users", "", "user replay")
	must(t, s.Healthy(ctx))
	for _, statement := range []string{"CREATE TABLE shop.t (n INT PRIMARY KEY)", "INSERT INTO shop.t VALUES (1)"} {
		must(t, execAs(ctx, s.Proxies[0].MySQL(), "Web-1", password, statement))
	}
	s.says(0, "", "", "group verify "+stage.Group)
	_, err := s.Fleet.Switch(ctx, stage.Group, 1, "the markers have replicated")
	must(t, err)
	must(t, execAs(ctx, s.Servers[1].Addr(), "Web-1", password, "UPDATE "+table+" SET used = used"))

	s.says(0, "", "", "user remove Web-1 --drop-account --yes")
	must(t, s.CaughtUp(ctx, 1))
	left, err := s.Servers[0].Value(ctx, "SELECT GROUP_CONCAT(TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_SCHEMA = ?", replay.Database)
	must(t, expect(left == "u_app", "the replica has the markers %q: %v", left, err))
	must(t, s.Healthy(ctx))
	filter := s.Servers[0].Pick("SET GLOBAL replicate_ignore_db = 'zero_markers'", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (zero_markers)")
	must(t, s.Servers[0].Exec(ctx, "STOP REPLICA", filter, "START REPLICA"))
	warns("replicate_ignore_db leaves")
	s.says(4, "could stop replication", "", "user replay app")
	s.says(0, "Replay is off", "", "user replay app --off")
}
