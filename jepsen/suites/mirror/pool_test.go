package mirror

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// pooledClients play again with the pool and the read split on. They are quick, and each has its own implementation of the protocol.
// With ZERO_MIRROR=all, every client does.
var pooledClients = []string{"mysqli", "mysql2"}

// pooled turns the pool and the read split on in the running fleet, and repeats the checks.
func (s *scene) pooled(t *testing.T, ctx context.Context, list []client) {
	const table = stage.Database + ".split"
	if err := s.Servers[0].Exec(ctx, "CREATE TABLE "+table+" (id INT PRIMARY KEY)"); err != nil {
		t.Fatal(err)
	}
	if err := s.SplitReads(ctx, table, "pool: true", "max_conn: 100", "init_conn: 2"); err != nil {
		t.Fatal(err)
	}
	t.Run("checks", func(t *testing.T) {
		for _, c := range list {
			if slices.Contains(pooledClients, c.name) {
				t.Run(c.name, func(t *testing.T) { s.mirrorOnReplica(t, ctx, c) }) // alone: another client's writes would make the replica lag
			} else if os.Getenv("ZERO_MIRROR") == "all" {
				t.Run(c.name, func(t *testing.T) {
					t.Parallel()
					s.mirror(t, ctx, c)
				})
			}
		}
	})
	result, err := s.Fleet.Zeroctl(ctx, "proxy", "pools", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	type pool struct{ Limit, Open int }
	var answer struct{ Pools []pool }
	err = json.Unmarshal([]byte(result.Stdout), &answer)
	if err != nil || !slices.ContainsFunc(answer.Pools, func(p pool) bool { return p.Limit == 100 && p.Open > 0 }) {
		t.Errorf("zeroctl shows no pool in use: %v in %s%s", err, result.Stdout, result.Stderr)
	}
}

// The checklist begins with more plain reads than leastOnReplica, in text and prepared. A stalled replica rightly loses them
// to the primary, so a client has several runs to get there. Each run's answers must be equal.
const (
	leastOnReplica = 10
	mostSplitRuns  = 5
)

// mirrorOnReplica is mirror on a replica that has caught up. It fails unless the replica has served the client's reads.
func (s *scene) mirrorOnReplica(t *testing.T, ctx context.Context, c client) {
	for range mostSplitRuns {
		var before float64
		s.mirrorWhen(t, ctx, c, func() (err error) {
			if err = s.AwaitReplicaRead(ctx, c.database()+".many"); err == nil {
				before, err = stage.ReplicaReads(ctx, s.Proxies[0])
			}
			return err
		})
		after, err := stage.ReplicaReads(ctx, s.Proxies[0])
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("the replica has served %v reads", after-before)
		if t.Failed() || after-before >= leastOnReplica {
			return
		}
	}
	t.Errorf("in none of %d runs has the replica served %d reads", mostSplitRuns, leastOnReplica)
}
