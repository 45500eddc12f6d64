package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// TestRecentTablesFirst crashes two primaries in a row. The first has another row in an old table, and the second has lost the
// rows of a recent one. Locks on other old tables hold the run over all tables up.
func TestRecentTablesFirst(t *testing.T) {
	fleet.Variant(t, "TestVerify")
	t.Parallel()
	ctx := limit(t, 6*time.Minute)
	var old time.Time
	set, err := stage.Set(ctx, newFleetOf(t, testkit.FlavorMariaDB), stage.Config{
		Proxies: 1, Switch: stage.ByHand,
		Application: func(s *stage.Stage, ctx context.Context) error {
			succeeds(t, unloggedApplication(s, ctx))
			succeeds(t, s.Servers[0].Exec(ctx, slices.Concat([]string{"USE zero_demo"}, numberedSQL("CREATE TABLE b%d (id INT PRIMARY KEY)", lockedTables),
				[]string{"CREATE TABLE hot LIKE b0", "CREATE TABLE old LIKE b0", "CREATE TABLE truncated LIKE b0", "INSERT INTO truncated VALUES (1)"},
				// The logged row hides the other from the look for unlogged writes.
				[]string{"INSERT INTO old VALUES (6)", "SET sql_log_bin = 0", "INSERT INTO old VALUES (7)", "SET sql_log_bin = 1"})...))
			succeeds(t, s.CaughtUp(ctx, 0))
			flush := "FLUSH LOCAL TABLES old, truncated, " + strings.Join(numberedSQL("b%d", lockedTables), ", ") + " FOR EXPORT"
			for _, server := range s.Servers {
				succeeds(t, server.Exec(ctx, "USE zero_demo", flush, "UNLOCK TABLES"))
			}
			old = time.Now().Add(62 * time.Second)
			return nil
		},
	})
	succeeds(t, err)
	s := driftScene{&scene{set}, t, ctx}
	eventually(t, ctx, 2*time.Minute, "a minute of writes to one table", func(ctx context.Context) error {
		left := time.Until(old)
		succeeds(t, s.Servers[0].Exec(ctx, "INSERT INTO zero_demo.hot SELECT COUNT(*) FROM zero_demo.hot"))
		if left > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
	crash := func(from, to int) {
		succeeds(t, s.Fleet.AwaitSettled(ctx, stage.Group, to))
		succeeds(t, s.Servers[from].Kill())
		succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--failover"))
		s.ctl(t, ctx, exitOK, "failover", stage.Group, "--from", s.Servers[from].Addr(), "--to", s.Servers[to].Addr(), "--reason", "test")
	}
	differ := func(tables ...string) {
		s.until(fmt.Sprint("differences in ", tables), func(_ api.Group, v *api.Verification) bool {
			return slices.EqualFunc(v.Differences, tables, func(d api.StandingDifference, table string) bool { return d.Table == "zero_demo."+table })
		})
	}
	locker, err := s.Servers[2].DB().Conn(ctx)
	succeeds(t, err)
	defer locker.Close()
	_, err = locker.ExecContext(ctx, "LOCK TABLES "+strings.Join(numberedSQL("zero_demo.b%d WRITE", lockedTables), ", "))
	succeeds(t, err)

	crash(0, 1)
	succeeds(t, s.StartServer(ctx, 0))
	back := time.Now()
	s.replicaAnswers(0, http.StatusOK, "")
	t.Logf("the failed primary serves %v after its start", time.Since(back))
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "0"))
	s.until("a run that goes on", func(_ api.Group, v *api.Verification) bool { return v.Summary.Running && len(v.Differences) == 0 })

	succeeds(t, s.Servers[1].Exec(ctx, "SET sql_log_bin = 0", "TRUNCATE zero_demo.truncated", "SET sql_log_bin = 1"))
	crash(1, 0)
	succeeds(t, s.StartServer(ctx, 1))
	differ("truncated") // the run over all tables would reach "old" first
	s.replicaAnswers(1, http.StatusServiceUnavailable, "drifted")

	// Only a replica can be barred, so the run must not reach "old" before this switchover.
	s.ctl(t, ctx, exitOK, "group", "verify", stage.Group, "--cancel")
	_, err = locker.ExecContext(ctx, "UNLOCK TABLES")
	succeeds(t, err)
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "2"))
	s.ctl(t, ctx, exitOK, "switchover", stage.Group, "--to", "2")
	s.replicaAnswers(0, http.StatusOK, "")
	s.ctl(t, ctx, exitUnhealthy, "group", "verify", stage.Group)
	differ("truncated", "old")
	s.replicaAnswers(0, http.StatusServiceUnavailable, "drifted")
}
