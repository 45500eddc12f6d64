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

func TestSourceOnThePrimary(t *testing.T) {
	fleet.Variant(t, "TestAcknowledgedRows")
	sourceOnThePrimary(t, testkit.FlavorMariaDB, "CHANGE MASTER '%[3]s' TO MASTER_HOST='%[1]s', MASTER_PORT=%[2]d, MASTER_USER='dba'", "SHOW ALL SLAVES STATUS")
}

func TestMySQLSourceOnThePrimary(t *testing.T) {
	fleet.Variant(t, "TestSourceOnThePrimary")
	testkit.NeedMySQL(t)
	sourceOnThePrimary(t, testkit.FlavorMySQL, "CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='dba' FOR CHANNEL '%s'", "SHOW REPLICA STATUS")
}

// sourceOnThePrimary gives a promoted primary its former source again, which is the hardest to tell from the promotion's own.
func sourceOnThePrimary(t *testing.T, flavor, change, show string) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Servers: 2, Proxies: 1})
	succeeds(t, err)
	s := &scene{set}
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 1)
	old, primary := s.Servers[0], s.Servers[1]
	hasSources := func(want int) {
		t.Helper()
		eventually(t, ctx, settled, "the primary's sources", func(ctx context.Context) error {
			rows, err := primary.Rows(ctx, show)
			if err == nil && len(rows) != want {
				err = fmt.Errorf("it has %d, want %d", len(rows), want)
			}
			return err
		})
	}
	hasSources(0)
	s.healthy(t, ctx)

	succeeds(t, primary.Exec(ctx, fmt.Sprintf(change, testkit.Loopback, old.Port(), "")))
	s.complains(t, ctx, "source-removed", `"dba"`)
	hasSources(0)

	succeeds(t, primary.Exec(ctx, fmt.Sprintf(change, testkit.Loopback, old.Port(), "named")))
	s.complains(t, ctx, "second-source", "source-removed")
	hasSources(1)
	s.says(t, ctx, 1, "SELECT @@global.read_only", "0")
}
