package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// TestHistoryDeleted: somebody runs RESET MASTER on the primary of a lossless group. Its replicas stay connected, with
// positions that it never reaches again. A person is told, sets them up again, and the next failover asks for nothing
// that nobody has (R27).
func TestHistoryDeleted(t *testing.T) {
	fleet.Variant(t, "TestAcknowledgedRows")
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Servers: 2, Switch: stage.ByHand})
	s.notes(t, ctx)
	conn := s.client(t, ctx, s.Proxies[0])
	for range 20 {
		do(t, ctx, conn, insert("before"))
	}
	if err := s.CaughtUp(ctx, 0); err != nil {
		t.Fatal(err)
	}
	primary, replica := s.Servers[0], s.Servers[1]
	if err := primary.Exec(ctx, "RESET MASTER"); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() { // nobody acknowledges it before the replica is set up again
		_, err := conn.ExecContext(ctx, insert("after"))
		written <- err
	}()
	eventually(t, ctx, settled, "the replica needs a person and leaves the record", func(ctx context.Context) error {
		d := s.group(t, ctx).Datasources[1]
		if !strings.Contains(d.Alarm, "not in the master's binlog") || d.Replica != "" {
			return fmt.Errorf("it is recorded as %q, and its alarm is %q", d.Replica, d.Alarm)
		}
		return nil
	})
	if err := replica.Exec(ctx, "STOP SLAVE", "RESET SLAVE ALL", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''"); err != nil {
		t.Fatal(err)
	}
	if err := replica.Follow(ctx, primary, s.Replication); err != nil {
		t.Fatal(err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	s.healthy(t, ctx)
	s.member(t, ctx, 1)
	if err := primary.Kill(); err != nil {
		t.Fatal(err)
	}
	s.ctl(t, ctx, exitOK, "switch", "start", "--group", stage.Group, "--failover", "--reason", "it died")
	for note, want := range map[string]string{"before": "20", "after": "1"} {
		if got, err := replica.Value(ctx, "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note = ?", note); err != nil || got != want {
			t.Errorf("the new primary has %s rows %q, %v; want %s", got, note, err, want)
		}
	}
}
