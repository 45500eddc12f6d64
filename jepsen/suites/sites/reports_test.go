package sites

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestReportBlocksASwitchover(t *testing.T)      { reportBlocksASwitchover(t, "") }
func TestMySQLReportBlocksASwitchover(t *testing.T) { reportBlocksASwitchover(t, api.FlavorMySQL) }

// reportBlocksASwitchover needs hosts of their own, because an agent cannot tell a proxy's connection on loopback.
func reportBlocksASwitchover(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := newScene(t, flavor, fleet.Core), t.Context()
	s.start(2, s.b)
	primary, replica := s.b.Servers[0], s.b.Servers[1]
	createApplication(t, primary)
	succeeds(t, primary.Exec(ctx, "CREATE TABLE "+stage.Database+".sales (id INT PRIMARY KEY)"))
	proxy, _, _ := net.SplitHostPort(s.b.Proxies[0].MySQL())
	for n, address := range []string{replica.Addr(), net.JoinHostPort(proxy, "6034")} {
		succeeds(t, s.b.CaughtUp(ctx, 0))
		report := reportOnReplica(t, open(t, address))
		succeeds(t, primary.Exec(ctx, fmt.Sprintf("ALTER TABLE %s.sales ADD c%d INT", stage.Database, n)))
		if address == replica.Addr() {
			s.b.refuses("blocked by a lock", "switchover", stage.Group, "--reason", "patch")
			succeeds(t, report.Commit()) // a session that has come directly is spared
			continue
		}
		patience.Eventually(t, "a switchover is allowed", func() bool {
			_, code, err := s.b.try("switchover", stage.Group, "--dry-run")
			return code == 0 && err == nil
		})
		s.b.ctl("switchover", stage.Group, "--reason", "patch")
		if report.Commit() == nil {
			t.Error("the report has outlived the switchover")
		}
	}

	// Without a switch, the report ends once another reader waits behind the applier.
	primary, replica = replica, primary
	report, waiting := reportOnReplica(t, open(t, net.JoinHostPort(proxy, "6034"))), open(t, replica.Addr())
	succeeds(t, primary.Exec(ctx, "ALTER TABLE "+stage.Database+".sales ADD last INT"))
	patience.Await(t, "a read of the new column on the replica", func(context.Context) error {
		return waiting.QueryRowContext(ctx, "SELECT COUNT(last) FROM sales").Scan(new(int))
	})
	if report.Commit() == nil {
		t.Error("the report has held up the applier and a reader, and goes on")
	}
}

// reportOnReplica returns a transaction that has read the table sales.
func reportOnReplica(t *testing.T, db *sql.DB) (report *sql.Tx) {
	db.SetMaxIdleConns(0)
	patience.Await(t, "a transaction on the replica", func(context.Context) (err error) {
		if report, err = db.BeginTx(t.Context(), nil); err != nil {
			return err
		}
		var readOnly bool
		if err := report.QueryRow("SELECT @@read_only, (SELECT COUNT(*) FROM sales)").Scan(&readOnly, new(int)); err != nil || !readOnly {
			return fmt.Errorf("it is on the primary (%v, %v)", err, report.Rollback())
		}
		return nil
	})
	return report
}
