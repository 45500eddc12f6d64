package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// asRoot runs a statement as a cron job does: in a new session, which takes no role.
func asRoot(ctx context.Context, server *fleet.Maria, statement string) error {
	db, err := sql.Open("mysql", "root@unix("+server.Socket()+")/")
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(ctx, statement)
	return err
}

// TestRootCannotWriteOnAReplica moves the primary away from root's job, and restarts that job's server.
func TestRootCannotWriteOnAReplica(t *testing.T) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, testkit.FlavorMariaDB), stage.Config{Servers: 2, Proxies: 1})
	succeeds(t, err)
	s := &scene{set}
	refused := func(server *fleet.Maria) func(context.Context) error {
		return func(ctx context.Context) error { // a success must leave nothing behind
			if err := asRoot(ctx, server, "SET STATEMENT sql_log_bin=0 FOR DROP DATABASE IF EXISTS absent"); err == nil || !strings.Contains(err.Error(), "1290") {
				return fmt.Errorf("root's write on %s: %v", server.Name(), err)
			}
			return nil
		}
	}
	s.healthy(t, ctx)
	old, next := s.Servers[0], s.Servers[1]
	eventually(t, ctx, settled, "the replica refuses root", refused(next))

	s.switchTo(t, ctx, 1)
	eventually(t, ctx, settled, "the old primary refuses root", refused(old))
	eventually(t, ctx, settled, "root has all its rights on the new primary", func(ctx context.Context) error {
		return asRoot(ctx, next, "GRANT ALL ON *.* TO root@localhost WITH GRANT OPTION")
	})
	succeeds(t, old.WaitCaughtUp(ctx, next))
	eventually(t, ctx, settled, "the replicated GRANT is undone", refused(old))

	succeeds(t, old.Restart(ctx))
	succeeds(t, refused(old)(ctx))
	s.healthy(t, ctx)
}
