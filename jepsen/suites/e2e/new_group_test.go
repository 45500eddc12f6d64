package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestNewGroup(t *testing.T) {
	fleet.Variant(t, "TestStrictAccounts")
	newGroup(t, testkit.FlavorMariaDB)
}

func TestMySQLNewGroup(t *testing.T) {
	fleet.Variant(t, "TestMySQLStrictAccounts")
	testkit.NeedMySQL(t)
	newGroup(t, testkit.FlavorMySQL)
}

// unloggedApplication gives each server the application's database and account, without a GTID.
func unloggedApplication(s *stage.Stage, ctx context.Context) error {
	flavor := mysql.Flavor(s.Servers[0].Flavor())
	list := []string{"SET SESSION sql_log_bin=0"}
	for _, sql := range []string{"CREATE DATABASE " + stage.Database, "CREATE USER app IDENTIFIED BY '" + s.Password() + "'", "GRANT ALL ON " + stage.Database + ".* TO app"} {
		list = append(list, mysql.Unlogged(flavor, sql))
	}
	for _, server := range s.Servers {
		if err := server.Exec(ctx, list...); err != nil {
			return err
		}
	}
	return nil
}

// newGroup begins with a switchover of a group to which nobody has written.
func newGroup(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{
		Proxies: 1, Drain: 6 * time.Second, Application: unloggedApplication,
	})
	succeeds(t, err)
	s := &scene{set}
	switchTo := func(i int, out *string, more ...string) error {
		return s.Zeroctl(ctx, out, append([]string{"switchover", stage.Group, "--to", s.Servers[i].Addr(), "--reason", "test"}, more...)...)
	}
	succeeds(t, switchTo(1, nil))
	succeeds(t, s.Healthy(ctx))
	s.expectClones(2)
	// A group is healthy with one acknowledging replica, but the keepers let that one be cloned only when they know a second.
	var cloned error
	eventually(t, ctx, settled, "the old primary to acknowledge", func(context.Context) error {
		cloned = s.Zeroctl(ctx, nil, "clone", "start", s.Servers[2].Addr(), "--force")
		if cloned != nil && strings.Contains(cloned.Error(), "acknowledges commits") {
			return cloned
		}
		return nil
	})
	succeeds(t, cloned)
	succeeds(t, s.Healthy(ctx))

	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	c, err := db.Conn(ctx)
	succeeds(t, err)
	defer c.Close()
	run := func(statements ...string) {
		t.Helper()
		for _, sql := range statements {
			_, err := c.ExecContext(ctx, sql)
			succeeds(t, err)
		}
	}
	run("CREATE TABLE t (n INT PRIMARY KEY)", "CREATE TEMPORARY TABLE w (n INT)")
	var said string
	succeeds(t, switchTo(0, &said, "--dry-run"))
	if !strings.Contains(said, "would close 1 of its sessions") {
		t.Errorf("the dry run says:\n%s", said)
	}

	waitUntil := func(what string, holds func() bool) {
		t.Helper()
		eventually(t, ctx, time.Minute, what, func(context.Context) error {
			if !holds() {
				return errors.New("not yet")
			}
			return nil
		})
	}
	// The open transaction keeps the switch in its drain, while the parked replica's agent dies.
	run("DROP TEMPORARY TABLE w", "BEGIN", "INSERT INTO t VALUES (1)")
	switched := make(chan error, 1)
	go func() { switched <- switchTo(0, nil) }()
	waitUntil("a replica is parked at the candidate", func() bool {
		n, err := s.Servers[0].Value(ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
		return err == nil && n != "0"
	})
	succeeds(t, s.Agents[2].Kill())
	run("COMMIT")
	succeeds(t, <-switched)
	run("INSERT INTO t VALUES (2)")
	waitUntil("the replica applies without its agent", func() bool {
		n, err := s.Servers[2].Value(ctx, "SELECT COUNT(*) FROM "+stage.Database+".t")
		return err == nil && n == "2"
	})
}
