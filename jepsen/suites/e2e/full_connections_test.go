package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// TestReplicaReturnsToAFullPrimary: the only replica restarts while an application has more workers than max_connections.
func TestReplicaReturnsToAFullPrimary(t *testing.T) {
	fleet.Variant(t, "TestFailover")
	t.Parallel()
	const most, workers = 50, 80
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Servers: 2, Proxies: 2, ServerArgs: []string{fmt.Sprint("--max-connections=", most)}})
	primary, replica := s.Servers[0], s.Servers[1]
	first, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer first.Close()
	_, err = first.ExecContext(ctx, "CREATE TABLE semisync(id INT PRIMARY KEY AUTO_INCREMENT, v INT)")
	succeeds(t, err)
	succeeds(t, s.CaughtUp(ctx, 0))
	succeeds(t, replica.Stop(ctx))

	answers := make(chan error, workers)
	for i := range workers {
		db, err := s.Open(s.Proxies[i%2])
		succeeds(t, err)
		go func() {
			defer db.Close()
			answers <- writeRow(ctx, db)
		}()
	}
	refused := func(err error) bool {
		e, ok := errors.AsType[*mysql.MySQLError](err)
		return ok && e.Number == 1040
	}
	for range workers - most {
		if err := <-answers; !refused(err) {
			t.Fatalf("without a replica a worker got %v, want error 1040", err)
		}
	}
	succeeds(t, primary.Exec(ctx, "DO 1"))
	succeeds(t, s.StartServer(ctx, 1))
	written := 0
	for range most {
		if err := <-answers; err == nil {
			written++
		} else if !refused(err) {
			t.Fatalf("after the replica's return a worker got %v", err)
		}
	}
	if written == 0 {
		t.Error("no commit has waited")
	}

	// The agent tends its receiver: it takes back the timeout of a search that its predecessor has left.
	variable := "@@global." + replica.Pick("slave_net_timeout", "replica_net_timeout")
	succeeds(t, replica.Exec(ctx, "SET "+variable+"=61"))
	succeeds(t, s.Agents[1].Restart(ctx))
	eventually(t, ctx, restoredIn, "the net timeout is restored", func(ctx context.Context) error {
		seconds, err := replica.Value(ctx, "SELECT "+variable)
		if err == nil && seconds != "2" {
			return fmt.Errorf("it is %s s", seconds)
		}
		return err
	})
}
