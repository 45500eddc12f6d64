package mirror

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/stage"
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
	before, err := stage.ReplicaReads(ctx, s.Proxies[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Run("checks", func(t *testing.T) {
		for _, c := range list {
			if os.Getenv("ZERO_MIRROR") == "all" || slices.Contains(pooledClients, c.name) {
				t.Run(c.name, func(t *testing.T) {
					t.Parallel()
					s.mirror(t, ctx, c)
				})
			}
		}
	})
	// A starved replica lags, so only the long run must have sent checks there.
	served, err := stage.ReplicaReads(ctx, s.Proxies[0])
	if t.Logf("the replica has served %v reads", served-before); err != nil || os.Getenv("ZERO_MIRROR") == "all" && served == before {
		t.Errorf("no check has reached the replica: %v", err)
	}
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
