package testkit

import (
	"context"
	"strings"
	"testing"
	"time"
)

// pair starts a primary with the table app.t, and its replica.
func pair(t *testing.T) (primary, replica *Server) {
	t.Helper()
	primary = StartServer(t, ServerConfig{Args: []string{"--log-bin=bin", "--rpl-semi-sync-master-enabled"}})
	replica = StartServer(t, ServerConfig{ID: 2})
	ctx := t.Context()
	must(t, primary.Exec(ctx, "SET sql_log_bin=0; CREATE USER repl@localhost IDENTIFIED BY 'r'; GRANT REPLICATION SLAVE ON *.* TO repl@localhost"))
	must(t, replica.Follow(ctx, primary.Instance, Account{"repl", "r"}))
	must(t, primary.WaitAcknowledgers(ctx, 1))
	must(t, primary.Exec(ctx, "CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY)"))
	must(t, primary.Settle(ctx, replica.Instance))
	return primary, replica
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReplicationWaits(t *testing.T) {
	primary, replica := pair(t)
	ctx := t.Context()
	holder, err := replica.DB().Conn(ctx)
	must(t, err)
	defer holder.Close()
	_, err = holder.ExecContext(ctx, "LOCK TABLES app.t WRITE")
	must(t, err)
	must(t, primary.Exec(ctx, "INSERT INTO app.t VALUES (1)"))
	must(t, replica.WaitReceived(ctx, primary.Instance))
	if err := replica.atRest(ctx, primary.Instance); err == nil || !strings.Contains(err.Error(), "has not reached 0-1-3") {
		t.Errorf("with a blocked applier: %v, want the position", err)
	}
	_, err = holder.ExecContext(ctx, "UNLOCK TABLES")
	must(t, err)
	must(t, primary.Settle(ctx, replica.Instance))
	must(t, replica.Exec(ctx, "STOP SLAVE"))
	if err := replica.atRest(ctx, primary.Instance); err == nil || !strings.Contains(err.Error(), "does not replicate") {
		t.Errorf("with stopped threads: %v, want the state of replication", err)
	}
}

func TestServerProcess(t *testing.T) {
	s, ctx := StartServer(t, ServerConfig{}), t.Context()
	must(t, s.Pause(ctx))
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if s.Ping(short) == nil {
		t.Error("a paused server answers")
	}
	s.Resume()
	must(t, s.Ping(ctx))
	s.Kill()
	if err := s.Start(ctx, "--no-such-option"); err == nil || !strings.Contains(err.Error(), "no-such-option") {
		t.Errorf("got %v, want the server's complaint", err)
	}
	must(t, s.Start(ctx))
}
