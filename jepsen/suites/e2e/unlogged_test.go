package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestUnloggedLoad(t *testing.T) { unloggedLoad(t, testkit.FlavorMariaDB) }

func TestMySQLUnloggedLoad(t *testing.T) {
	fleet.Variant(t, "TestUnloggedLoad")
	testkit.NeedMySQL(t)
	unloggedLoad(t, testkit.FlavorMySQL)
}

// unloggedLoad loads tables into the primary as myloader and mysqldump do.
func unloggedLoad(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 6*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Switch: stage.ByHand, Application: unloggedApplication})
	succeeds(t, err)
	s, primary := driftScene{&scene{set}, t, ctx}, set.Servers[0]
	unlogged := func(statements ...string) {
		succeeds(t, primary.Exec(ctx, append(append([]string{"SET sql_log_bin = 0"}, statements...), "SET sql_log_bin = 1")...))
	}
	differences := func(what string, n int) {
		s.until(what, func(_ api.Group, v *api.Verification) bool { return v != nil && len(v.Differences) == n })
	}
	load := []string{"CREATE TABLE zero_demo.customers (id INT PRIMARY KEY)", "INSERT INTO zero_demo.customers VALUES (1), (2), (3)"}
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "1"))

	unlogged(load...)
	s.says(exitFailed, "lacks rows of zero_demo.customers", "switchover", stage.Group, "--to", "1")
	unlogged("DROP TABLE zero_demo.customers")
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "1"))

	unlogged(load...)
	differences("the load", 1)
	s.says(exitUnhealthy, "no-fit-replica", "status")
	succeeds(t, primary.Kill())
	s.saysSoon("lacks rows of the primary", "failover", stage.Group, "--from", primary.Addr(), "--reason", "test")
	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	restart := func(table string) {
		succeeds(t, s.StartServer(ctx, 0))
		eventually(t, ctx, settled, "a write to the restarted primary", func(ctx context.Context) error {
			_, err := db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS "+table+" (id INT PRIMARY KEY)")
			return err
		})
	}
	restart("later")
	if flavor == testkit.FlavorMySQL {
		const dump = "11111111-2222-3333-4444-555555555555:1-500"
		unlogged("SET GLOBAL gtid_purged = '+" + dump + "'")
		s.until("the dump's GTIDs", func(_ api.Group, v *api.Verification) bool {
			_, err := db.ExecContext(ctx, "INSERT INTO later SELECT COUNT(*) FROM later") // the replicas must go on acknowledging
			succeeds(t, err)
			return v.Differences[len(v.Differences)-1].Kind == api.DifferentGTIDs
		})
		for i := range s.Servers {
			s.scene.says(t, ctx, i, "SELECT GTID_SUBSET('"+dump+"', @@gtid_executed)", "1")
		}
		succeeds(t, primary.Kill())
		restart("again")
		s.says(exitUnhealthy, "the tables of a loaded dump", "status")
	}

	s.expectClones(2)
	s.says(exitRefused, "lacks rows", "clone", "start", s.Servers[1].Addr(), "--from", s.Servers[2].Addr(), "--force")
	for _, replica := range s.Servers[1:] {
		// The keepers may not have heard yet that the first replica acknowledges again.
		s.ctl(t, ctx, exitOK, "clone", "start", replica.Addr(), "--from", primary.Addr(), "--force", "--hold-writes")
		s.recorded(t, ctx, 1, 2)
		succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--failover", "--to", replica.Addr()))
	}
	differences("the rebuilds", 0)
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "1"))
	s.ctl(t, ctx, exitOK, "switchover", stage.Group, "--to", "1")
	var rows int
	if err := db.QueryRowContext(ctx, "SELECT COUNT(*) FROM customers").Scan(&rows); err != nil || rows != 3 {
		t.Errorf("after the switchover, clients get %d rows and %v", rows, err)
	}
}
