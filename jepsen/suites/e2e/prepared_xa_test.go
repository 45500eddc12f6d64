package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestCrashLeavesPreparedXA kills the primary before XA COMMIT … ONE PHASE reaches its binary log. GTIDs and rows are then
// equal on all servers.
func TestCrashLeavesPreparedXA(t *testing.T) {
	fleet.Variant(t, "TestVerify")
	t.Parallel()
	ctx := limit(t, 4*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, testkit.FlavorMariaDB), stage.Config{Proxies: 1})
	succeeds(t, err)
	s, first := driftScene{&scene{set}, t, ctx}, set.Servers[0]
	succeeds(t, first.Exec(ctx, "CREATE TABLE zero_demo.x (id INT PRIMARY KEY)"))
	succeeds(t, s.Fleet.AwaitSettled(ctx, stage.Group, 1))
	committed := make(chan error, 1)
	go func() {
		committed <- first.Exec(ctx, "SET GLOBAL binlog_commit_wait_count=99, binlog_commit_wait_usec=60000000",
			"XA START 'g'", "INSERT INTO zero_demo.x VALUES (1)", "XA END 'g'", "XA COMMIT 'g' ONE PHASE")
	}()
	eventually(t, ctx, settled, "the waiting commit", func(ctx context.Context) error {
		n, err := first.Value(ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'XA COMMIT%' AND TIME_MS > 1500")
		if n != "1" {
			return fmt.Errorf("%s threads, %v", n, err)
		}
		return nil
	})
	succeeds(t, first.Kill())
	if <-committed == nil {
		t.Fatal("the commit has not waited")
	}
	s.ctl(t, ctx, exitOK, "failover", stage.Group, "--from", first.Addr())
	succeeds(t, s.RestartServer(ctx, 0))
	s.saysSoon("XA RECOVER", "status")
	s.saysSoon("XA RECOVER", "switchover", stage.Group, "--to", "0", "--dry-run")

	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "0", "--accept-differences"))
	s.ctl(t, ctx, exitOK, "switchover", stage.Group, "--to", "0", "--accept-differences")
	s.saysSoon("xa-unreplicated", "status")
	succeeds(t, first.Exec(ctx, "SET sql_log_bin=0", "XA ROLLBACK 'g'", "SET sql_log_bin=1", "INSERT INTO zero_demo.x VALUES (1)"))
	succeeds(t, s.CaughtUp(ctx, 0))
	succeeds(t, s.Healthy(ctx))
}
