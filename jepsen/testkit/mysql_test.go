package testkit

import (
	"context"
	"database/sql"
	"errors"
	"testing"
)

// TestMySQLPoolResets lends the same two servers twice. The first borrower leaves all that it can.
func TestMySQLPoolResets(t *testing.T) {
	pool := &Pool{Size: 2, Prepare: "SET sql_log_bin=0; CREATE USER repl IDENTIFIED BY 'r'; GRANT REPLICATION SLAVE ON *.* TO repl", Config: ServerConfig{
		Programs: MySQL(),
		Args:     []string{"--gtid-mode=ON", "--enforce-gtid-consistency", "--super-read-only", "--plugin-load-add=semisync_source.so;semisync_replica.so"},
	}}
	t.Cleanup(func() {
		if err := pool.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			ctx, g := context.Background(), pool.Take(t)
			a, b := g.Servers[0], g.Servers[1]
			state, err := a.Value(ctx, "SELECT CONCAT_WS(' ', @@super_read_only, @@rpl_semi_sync_source_enabled, @@sort_buffer_size, @@global.gtid_executed)")
			if _, source := b.ReplicaStatus(ctx); err != nil || state != "1 0 262144 " || !errors.Is(source, sql.ErrNoRows) {
				t.Fatalf("a lent server has the state %q (%v), and its replica's status says %v", state, err, source)
			}
			if err := errors.Join(
				a.Exec(ctx, a.SQL("SET GLOBAL read_only=0, GLOBAL rpl_semi_sync_master_enabled=1"), "SET PERSIST sort_buffer_size=99999"),
				b.Follow(ctx, a.Instance, Account{User: "repl", Password: "r"}), a.WaitAcknowledgers(ctx, 1),
				g.Exec(ctx, a, "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); CREATE USER u"),
				a.Exec(ctx, "XA START 'x','y',7; INSERT INTO d.t VALUES (1); XA END 'x','y',7; XA PREPARE 'x','y',7"),
				b.WaitReceived(ctx, a.Instance), a.Settle(ctx, b.Instance), b.Force(ctx, "CREATE DATABASE errant"),
			); err != nil {
				t.Fatal(err)
			}
		})
	}
}
