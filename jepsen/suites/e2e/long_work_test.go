package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// TestLongWork (R12d): work outlasts the end of all leases, and a failover that is rolled back.
func TestLongWork(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	t.Parallel()
	ctx := limit(t, 4*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1, Servers: 2, Replay: true, Features: fleet.Features{Pool: true, ReadSplit: true}})
	succeeds(t, s.primary(t, ctx).Exec(ctx, "CREATE TABLE "+batchTable+" (id INT PRIMARY KEY, n INT)", "INSERT INTO "+batchTable+" VALUES (1, 0), (2, 0)"))
	s.play(t, ctx, []act{
		{"gap", s.workInGap},
		{"long gap", s.writeInLongGap},
		{"rolled-back failover", s.dumpInRollback},
	})
}

const (
	batchTable = stage.Database + ".batch"
	batchSum   = "SELECT SUM(n) FROM batch"
)

// endLeases pauses all that could renew a lease, until resume is called.
func (s *scene) endLeases(t *testing.T, ctx context.Context) (resume func()) {
	all := []func(){pause(t, ctx, s.Agents[1].Proc)}
	for _, k := range s.Keepers {
		all = append(all, pause(t, ctx, k.Proc))
	}
	s.shows(t, ctx, s.Proxies[0].URL("/metrics"), "zero_proxy_group_open", func(v float64) bool { return v == 0 })
	return func() {
		for _, resume := range all {
			resume()
		}
	}
}

func inBackground(ctx context.Context, conn *sql.Conn, statement string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := conn.ExecContext(ctx, statement)
		done <- err
	}()
	return done
}

// startBatch returns when an UPDATE that adds a slow term runs on the primary.
func (s *scene) startBatch(t *testing.T, ctx context.Context, term string) <-chan error {
	done := inBackground(ctx, s.client(t, ctx, s.Proxies[0]), "UPDATE batch SET n = n + 1 + "+term+" WHERE id = 2")
	eventually(t, ctx, settled, "the batch", func(ctx context.Context) error {
		if n, err := s.Servers[0].Value(ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'UPDATE batch%'"); n != "1" {
			return fmt.Errorf("%q are running: %v", n, err)
		}
		return nil
	})
	return done
}

// startDump takes a snapshot. The caller changes the sum afterwards, so that no replay could pass the check.
func (s *scene) startDump(t *testing.T, ctx context.Context) (check func()) {
	dump := s.client(t, ctx, s.Proxies[0])
	do(t, ctx, dump, "START TRANSACTION WITH CONSISTENT SNAPSHOT", "SAVEPOINT sp")
	before := value(t, ctx, dump, batchSum)
	return func() {
		do(t, ctx, dump, "ROLLBACK TO SAVEPOINT sp")
		if now := value(t, ctx, dump, batchSum); now != before {
			t.Errorf("the dump sees %s after %s", now, before)
		}
		do(t, ctx, dump, "COMMIT")
	}
}

func (s *scene) workInGap(t *testing.T, ctx context.Context) {
	checkDump, open, late := s.startDump(t, ctx), s.client(t, ctx, s.Proxies[0]), s.client(t, ctx, s.Proxies[0])
	do(t, ctx, open, "BEGIN", "SELECT UUID()", "UPDATE batch SET n = n + 1 WHERE id = 1")
	batch := s.startBatch(t, ctx, "SLEEP(6)")
	resume := s.endLeases(t, ctx)
	commit, create := inBackground(ctx, open, "COMMIT"), inBackground(ctx, late, "CREATE TABLE after_gap (id INT PRIMARY KEY)")
	resume()
	for _, done := range []<-chan error{commit, create, batch} {
		succeeds(t, <-done)
	}
	checkDump()
	if sum := value(t, ctx, open, batchSum); sum != "2" {
		t.Errorf("the sum is %s, want 2", sum)
	}
}

// writeInLongGap: a write that does not notice its closed connection is ended, and its server lives.
func (s *scene) writeInLongGap(t *testing.T, ctx context.Context) {
	checkDump := s.startDump(t, ctx)
	batch := s.startBatch(t, ctx, "BENCHMARK(100000000000, SHA2(n, 256))")
	resume := s.endLeases(t, ctx)
	if err := <-batch; err == nil {
		t.Error("the batch got an OK")
	}
	s.readOnly(t, ctx, 0, "1")
	resume()
	checkDump()
}

// dumpInRollback: the primary's host stands still until a failover waits for the lagging replica.
func (s *scene) dumpInRollback(t *testing.T, ctx context.Context) {
	succeeds(t, s.Agents[0].Restart(ctx, "--guard=false")) // it would not stand still with its host
	s.healthy(t, ctx)
	checkDump, late := s.startDump(t, ctx), s.client(t, ctx, s.Proxies[0])
	slowOnReplica := "UPDATE " + batchTable + " SET n = n + 1 + SLEEP(20 * @@read_only) WHERE id = 1"
	succeeds(t, s.Servers[0].Exec(ctx, "SET SESSION binlog_format = STATEMENT", slowOnReplica, "SET SESSION binlog_format = ROW"))
	resumeAgent, resumeServer := pause(t, ctx, s.Agents[0].Proc), pause(t, ctx, s.Servers[0].Proc)
	s.shows(t, ctx, s.Proxies[0].URL("/metrics"), "zero_proxy_group_lease_seconds", func(v float64) bool { return v <= 0 })
	create := inBackground(ctx, late, "CREATE TABLE after_rollback (id INT PRIMARY KEY)")
	resumeServer()
	resumeAgent()
	checkDump()
	succeeds(t, <-create)
	if now := s.group(t, ctx).Writable; now != 0 {
		t.Errorf("the primary is %d", now)
	}
}
