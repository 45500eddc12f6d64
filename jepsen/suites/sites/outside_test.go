package sites

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestMoveIn(t *testing.T)      { moveIn(t, "") }
func TestMySQLMoveIn(t *testing.T) { moveIn(t, api.FlavorMySQL) }

// moveIn (R51): a fleet copies and follows a server under load that has accounts with zero's names, and takes its place.
func moveIn(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := newScene(t, flavor, fleet.Core), t.Context()
	s.start(2, s.b)
	old := s.plainServer(s.a)
	succeeds(t, old.Exec(ctx, "SET GLOBAL read_only=0", old.Pick("SET GLOBAL gtid_domain_id=7", "DO 0"),
		"CREATE USER mover IDENTIFIED BY 'Mover-password-1'",
		"GRANT SELECT, PROCESS, SHOW VIEW, EVENT, TRIGGER, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO mover",
		"CREATE USER zero_repl IDENTIFIED BY 'Other-password-1'"))
	createApplication(t, old)
	succeeds(t, old.Exec(ctx, "CREATE USER "+stage.AppUser+" IDENTIFIED BY '"+s.b.Password()+"'")) // the fleet's configuration names it
	succeeds(t, old.Exec(ctx, "SET GLOBAL event_scheduler=ON", "CREATE EVENT "+stage.Database+".tidy ON SCHEDULE EVERY 1 DAY DO DO 1"))
	c := write(t, 20, open(t, old.Addr()), s.b.db)

	password := filepath.Join(t.TempDir(), "password")
	succeeds(t, os.WriteFile(password, []byte("Mover-password-1\n"), 0o600))
	s.b.ctl(command("follow", old.Addr(), "--user", "mover", "--password-file", password)...)
	s.b.awaitFollowing()
	s.b.onlyReads()

	succeeds(t, old.Exec(ctx, "ALTER USER zero_repl IDENTIFIED BY 'Other-password-2'", "CREATE USER zero_probe", "DROP USER zero_probe"))
	c.awaitWrites(100)
	s.b.awaitFollowing()
	succeeds(t, s.b.Healthy(ctx))
	s.b.ctl("switchover", stage.Group, "--reason", "patch")
	c.awaitWrites(60)
	s.b.awaitFollowing()

	s.b.refuses("read_only", command("promote")...)
	succeeds(t, old.Exec(ctx, "SET GLOBAL event_scheduler=OFF", "CREATE EVENT "+stage.Database+".dormant ON SCHEDULE EVERY 1 SECOND DO DO 1"))
	succeeds(t, old.Exec(ctx, "CREATE USER nightly", "GRANT ALL ON *.* TO nightly", "SET GLOBAL read_only=1"))
	plan := s.b.ctl(command("promote")...)
	says(t, plan, "nightly")
	says(t, plan, stage.Database+".dormant; to start one")
	primary := s.b.Servers[s.b.primary()]
	succeeds(t, primary.Exec(ctx, "DROP USER nightly")) // MariaDB's status warns of it
	c.awaitWrites(10)
	c.agreeWith(s.b)
	onlyTidyRuns := func() bool {
		names, err := s.b.Servers[s.b.primary()].Value(ctx, "SELECT GROUP_CONCAT(EVENT_NAME) FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'")
		return err == nil && names == "tidy"
	}
	patience.Eventually(t, "only the event that ran at the source is enabled", onlyTidyRuns)

	succeeds(t, old.Exec(ctx, "CREATE DATABASE forgotten"))
	s.b.await("sees the source move", func(s api.Site) bool { return s.Extra != "" })
	s.b.refuses(old.Addr(), "status")
	s.b.ctl(command("forget")...)
	succeeds(t, s.b.Healthy(ctx))
	s.b.ctl("switchover", stage.Group, "--reason", "patch")
	patience.Eventually(t, "the next primary enables only that event", onlyTidyRuns)
}
