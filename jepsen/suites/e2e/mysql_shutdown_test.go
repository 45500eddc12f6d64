package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// lockReplicasOut cuts a primary off from its replicas, also across a restart. Their agents go on answering.
func (s *scene) lockReplicasOut(t *testing.T, ctx context.Context, primary int) {
	t.Helper()
	server := s.Servers[primary]
	succeeds(t, server.Exec(ctx, "SET sql_log_bin=0", "ALTER USER zero_repl ACCOUNT LOCK"))
	eventually(t, ctx, settled, "no replica is connected", func(ctx context.Context) error {
		rows, err := server.Rows(ctx, "SELECT ID FROM performance_schema.processlist WHERE USER = 'zero_repl'")
		for _, row := range rows {
			err = errors.Join(err, fmt.Errorf("session %s is left", row["ID"]), server.Exec(ctx, "KILL "+row["ID"]))
		}
		return err
	})
}

// letReplicasIn undoes lockReplicasOut on a server that is read-only. The agent may fence it again at any moment.
func (s *scene) letReplicasIn(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	eventually(t, ctx, settled, "the account is unlocked", func(ctx context.Context) error {
		return s.Servers[i].Exec(ctx, "SET GLOBAL super_read_only=0", "SET sql_log_bin=0", "ALTER USER zero_repl ACCOUNT UNLOCK")
	})
}

func (s *scene) commitWaits(t *testing.T, ctx context.Context, primary int) {
	t.Helper()
	s.says(t, ctx, primary, "SELECT VARIABLE_VALUE > 0 FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_wait_sessions'", "1")
}

// waitingNote writes a note past the proxies on a primary without replicas. The channel gives the client's answer.
func (s *scene) waitingNote(t *testing.T, ctx context.Context, primary int, note string) <-chan error {
	t.Helper()
	s.lockReplicasOut(t, ctx, primary)
	db, err := s.direct(s.Servers[primary])
	succeeds(t, err)
	t.Cleanup(func() { _ = db.Close() })
	conn, err := db.Conn(ctx)
	succeeds(t, err)
	answer := make(chan error, 1)
	go func() {
		defer conn.Close()
		_, err := conn.ExecContext(ctx, insert(note))
		answer <- err
	}()
	s.commitWaits(t, ctx, primary)
	return answer
}

// prepareStop runs the stop hook of a server's service.
func (s *scene) prepareStop(t *testing.T, ctx context.Context, i int, wait string) string {
	t.Helper()
	secret, err := s.Fleet.Secret("stop", s.Agent.Password)
	succeeds(t, err)
	s.Servers[i].ExpectEnd()
	return program(t, ctx, s.Fleet, exitOK, "zeroagent", "prepare-stop", "--wait", wait, "--data", filepath.Join(s.Agents[i].Dir(), "data"),
		"--mysql", s.Servers[i].Addr(), "--socket", s.Servers[i].Socket(), "--password-ref", secret).Stderr
}

// hookKillsAndRestartWaits: the client gets no OK. Recovery then commits its row, which nobody may see or build on before a replica has it.
func (s *scene) hookKillsAndRestartWaits(t *testing.T, ctx context.Context) {
	primary, _ := s.others(t, ctx)
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "on", "--reason", "no failover")
	answer := s.waitingNote(t, ctx, primary, "recovered")
	has(t, "the hook", s.prepareStop(t, ctx, primary, "300ms"), "killing the server")
	if err := <-answer; err == nil {
		t.Error("the client got OK for a commit that no replica has")
	}
	succeeds(t, s.Servers[primary].Kill()) // waits
	s.startServer(t, ctx, primary)
	s.says(t, ctx, primary, countOf("recovered"), "1")
	s.complains(t, ctx, "no semi-sync replica has all that it started with")
	s.says(t, ctx, primary, "SELECT @@global.read_only", "1")

	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	brief, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	var seen int
	if err := db.QueryRowContext(brief, countOf("recovered")).Scan(&seen); err == nil && seen != 0 {
		t.Error("the proxy shows a row that no replica has")
	}
	s.letReplicasIn(t, ctx, primary)
	s.says(t, ctx, primary, "SELECT @@global.read_only", "0")
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "off")
	s.allFollow(t, ctx)
	s.noted(t, ctx, "recovered", 1)
}

// shutdownConfirms: without the hook the client gets OK, so only the server's return makes the group whole.
func (s *scene) shutdownConfirms(t *testing.T, ctx context.Context) {
	primary, _ := s.others(t, ctx)
	answer := s.waitingNote(t, ctx, primary, "confirmed")
	succeeds(t, s.Servers[primary].Stop(ctx))
	t.Logf("the client's answer: %v", <-answer)
	s.refuses(t, ctx, "in its shutdown, and no replica has that", failOver...)
	// The keepers try the failover again and again. An attempt that meets the server's return rightly succeeds, with the row.
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "on", "--reason", "no failover")
	s.startServer(t, ctx, primary)
	s.complains(t, ctx, "no semi-sync replica has all that it started with")
	s.letReplicasIn(t, ctx, primary)
	s.says(t, ctx, primary, "SELECT @@global.read_only", "0")
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "off")
	s.allFollow(t, ctx)
	s.noted(t, ctx, "confirmed", 1)
}

// shutDownUnderLoad: healthy replicas have all of the closed log. So a failover follows, and the old primary needs no clone.
func (s *scene) shutDownUnderLoad(t *testing.T, ctx context.Context, hook bool) {
	old, _ := s.others(t, ctx)
	l := s.underLoad(t, ctx)
	uuid, err := s.Servers[old].Value(ctx, "SELECT @@global.server_uuid")
	succeeds(t, err)
	if hook {
		has(t, "the hook", s.prepareStop(t, ctx, old, "30s"), "it may stop")
		s.complains(t, ctx, "read-only") // its agent has seen that, and leaves it
		s.says(t, ctx, old, "SELECT @@global.super_read_only", "1")
	}
	succeeds(t, s.Servers[old].Stop(ctx))
	l.failsOver(t, ctx, time.Now(), old)
	s.startServer(t, ctx, old)
	s.allFollow(t, ctx)
	s.says(t, ctx, old, "SELECT @@global.server_uuid", uuid) // a clone would change it
	l.endWhole(t, ctx)
}
