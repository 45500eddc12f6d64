package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/naming"
)

// TestAcknowledgedRows (R28, R29): a stranger acknowledges, and a primary returns with less than it had.
func TestAcknowledgedRows(t *testing.T) {
	t.Parallel()
	ctx := limit(t, 8*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1, Switch: stage.ByHand})
	s.notes(t, ctx)
	s.play(t, ctx, []act{
		{"a stranger acknowledges", s.strangerAcknowledges},
		{"a waiting commit is killed", s.waitingCommitKilled},
		{"a crash beside a silent replica", s.crashBesideSilentReplica},
		{"an older image", s.olderImage},
		{"a clean stop with a lazy redo log", s.lazyRedoLog},
		{"older data files beside current binary logs", s.olderDataFiles},
	})
	// These two leave errant servers behind.
	for _, a := range []act{{"reused GTIDs", s.reusedGTIDs}, {"reopened on purpose", s.reopened}} {
		if !t.Failed() {
			t.Run(a.name, func(t *testing.T) { a.run(t, ctx) })
		}
	}
}

// TestLazyRedoLog (R29): a primary crashes with innodb_flush_log_at_trx_commit=0.
func TestLazyRedoLog(t *testing.T) {
	fleet.Variant(t, "TestAcknowledgedRows")
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1, Servers: 2, Switch: stage.ByHand})
	s.notes(t, ctx)
	s.crashedLazily(t, ctx)
}

// named puts the servers' names into a text, as zeroctl does.
func (s *scene) named(text string) string {
	names := naming.Servers{}
	for _, agent := range s.Agents {
		names[agent.Maria.Addr()] = agent.Name()
	}
	return names.In(text)
}

// complains waits until status fails with all the parts, and returns its output. A server's address stands for its name.
func (s *scene) complains(t *testing.T, ctx context.Context, parts ...string) (text string) {
	t.Helper()
	eventually(t, ctx, settled, "status complains", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		text = result.Stdout
		for _, part := range parts {
			if err == nil && (result.Code == exitOK || !strings.Contains(text, s.named(part))) {
				err = fmt.Errorf("exit %d without %q:\n%s", result.Code, part, text)
			}
		}
		return err
	})
	return text
}

// refuses repeats a command until the keepers refuse it for that reason. The command must never succeed.
func (s *scene) refuses(t *testing.T, ctx context.Context, reason string, args ...string) {
	t.Helper()
	eventually(t, ctx, settled, "the refusal", func(context.Context) error { // a failover may outlast one attempt
		result, err := s.Fleet.Zeroctl(ctx, args...)
		if err == nil && result.Code == exitOK {
			t.Fatalf("%v succeeded: %s", args, result.Stdout)
		}
		if err == nil && !strings.Contains(result.Stdout+result.Stderr, reason) {
			err = fmt.Errorf("exit %d: %s%s", result.Code, result.Stdout, result.Stderr)
		}
		return err
	})
}

func succeeds(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// writes stores notes through the proxy.
func (s *scene) writes(t *testing.T, ctx context.Context, note string, n int) {
	t.Helper()
	conn := s.client(t, ctx, s.Proxies[0])
	for range n {
		do(t, ctx, conn, insert(note))
	}
}

var failOver = []string{"switch", "start", "--group", stage.Group, "--failover", "--reason", "end-to-end test"}

func (s *scene) strangerAcknowledges(t *testing.T, ctx context.Context) {
	stranger, err := s.Fleet.StartMaria(ctx, fleet.MariaConfig{Name: "reports"})
	succeeds(t, err)
	primary := s.Servers[0]
	succeeds(t, primary.Exec(ctx, "CREATE USER reports IDENTIFIED BY 'reports'", "GRANT REPLICATION SLAVE ON *.* TO reports"))
	position, err := primary.Value(ctx, "SELECT @@gtid_binlog_pos")
	succeeds(t, err, stranger.Exec(ctx, "SET GLOBAL gtid_slave_pos='"+position+"'"),
		stranger.Follow(ctx, primary, fleet.Account{User: "reports", Password: "reports"}), stranger.Exec(ctx, "STOP SLAVE SQL_THREAD"))
	name := fmt.Sprintf(":%d (server_id %d)", stranger.Port(), stranger.ServerID())
	s.complains(t, ctx, name+" acknowledges writes", "rpl_semi_sync_slave_enabled=0")

	succeeds(t, primary.Kill())
	transferLeadership(t, ctx, s.Fleet)
	s.refuses(t, ctx, name+" acknowledged writes outside the record", failOver...)

	s.startServer(t, ctx, 0)
	s.readOnly(t, ctx, 0, "0")
	// The remedy leaves an asynchronous reader, which is no stranger.
	succeeds(t, stranger.Exec(ctx, "STOP SLAVE IO_THREAD", "SET GLOBAL rpl_semi_sync_slave_enabled=0", "START SLAVE IO_THREAD"))
}

// waitingCommitKilled: a KILL on the server confirms a commit that no replica has.
func (s *scene) waitingCommitKilled(t *testing.T, ctx context.Context) {
	primary := s.Servers[0]
	var resume []func()
	for i, replica := range s.Servers[1:] {
		resume = append(resume, pause(t, ctx, s.Agents[i+1].Proc))
		succeeds(t, replica.Exec(ctx, "STOP SLAVE IO_THREAD"))
	}
	conn, confirmed := s.client(t, ctx, s.Proxies[0]), make(chan error, 1)
	go func() {
		_, err := conn.ExecContext(ctx, insert("killed"))
		confirmed <- err
	}()
	s.complains(t, ctx, "commits wait for an acknowledgement")
	id, err := primary.Value(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'")
	succeeds(t, err, primary.Exec(ctx, "KILL QUERY "+id))
	t.Logf("the client's answer: %v", <-confirmed)
	s.complains(t, ctx, "a KILL on the primary acknowledged writes outside the record")
	for _, f := range resume {
		f()
	}
}

func (s *scene) crashBesideSilentReplica(t *testing.T, ctx context.Context) {
	s.writes(t, ctx, "silent", 1)
	s.noted(t, ctx, "silent", 1)
	s.loses(t, ctx, 2)
	succeeds(t, s.Servers[0].Kill())
	s.startServer(t, ctx, 0)
	s.readOnly(t, ctx, 0, "0")
	s.writes(t, ctx, "silent", 1)
	succeeds(t, s.Servers[2].Start(ctx), s.Agents[2].Start(ctx))
	s.follows(t, ctx, 2)
	s.noted(t, ctx, "silent", 2)
}

// returnsOlder takes an image of the primary, writes three notes, and starts the primary on the image. Status must hold
// the primary back, and blame no replica.
func (s *scene) returnsOlder(t *testing.T, ctx context.Context, note string) (old int) {
	t.Helper()
	old = s.group(t, ctx).Writable
	server, image := s.Servers[old], filepath.Join(s.Servers[old].Dir(), "image")
	succeeds(t, server.Stop(ctx), os.CopyFS(image, os.DirFS(server.DataDir())), server.Start(ctx))
	s.readOnly(t, ctx, old, "0")
	s.writes(t, ctx, note, 3)
	s.agentHasPosition(t, ctx, old) // an agent that missed the notes sees only older data files
	succeeds(t, server.Stop(ctx), os.RemoveAll(server.DataDir()), os.Rename(image, server.DataDir()), server.Start(ctx))
	s.complains(t, ctx, server.Addr()+" was restarted without the transactions", "--failover", "group reopen")
	s.readOnly(t, ctx, old, "1")
	return old
}

// failsOverByHand waits out the cooldown, and wants a lossless failover.
func (s *scene) failsOverByHand(t *testing.T, ctx context.Context) {
	t.Helper()
	eventually(t, ctx, settled, "the failover", func(context.Context) error { // after an attempt that is cut off, the next would fail over again
		return s.Zeroctl(ctx, nil, failOver...)
	})
	if record, err := s.record(ctx, s.group(t, ctx).LastSwitch); err != nil || record.MayBeLost != "" {
		t.Fatalf("may be lost: %q, %v", record.MayBeLost, err)
	}
}

func (s *scene) olderImage(t *testing.T, ctx context.Context) {
	old := s.returnsOlder(t, ctx, "image")
	transferLeadership(t, ctx, s.Fleet)
	if text := s.complains(t, ctx, "was restarted without"); strings.Contains(text, "rebuild") {
		t.Errorf("status blames the good copies:\n%s", text)
	}
	s.failsOverByHand(t, ctx)
	s.follows(t, ctx, old)
	s.noted(t, ctx, "image", 3)
}

// lazyRedoLog: only a crash makes such a primary suspect.
func (s *scene) lazyRedoLog(t *testing.T, ctx context.Context) {
	i := s.group(t, ctx).Writable
	succeeds(t, s.Servers[i].Exec(ctx, "SET GLOBAL innodb_flush_log_at_trx_commit=0"))
	s.agentHasSeen(t, ctx, i, `"policy":"0"`)
	s.writes(t, ctx, "lazy", 5)
	succeeds(t, s.Servers[i].Restart(ctx))
	s.readOnly(t, ctx, i, "0")
	s.noted(t, ctx, "lazy", 5)
}

// agentHasSeen waits until an agent has stored that fact of its primary's logs.
func (s *scene) agentHasSeen(t *testing.T, ctx context.Context, i int, fact string) {
	t.Helper()
	eventually(t, ctx, settled, "the agent has seen "+fact, func(context.Context) error {
		redo, err := os.ReadFile(filepath.Join(s.Agents[i].Dir(), "data", "redo.json"))
		if err == nil && !strings.Contains(string(redo), fact) {
			err = errors.New(string(redo))
		}
		return err
	})
}

func (s *scene) agentHasPosition(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	position, err := s.Servers[i].Value(ctx, "SELECT @@gtid_binlog_pos")
	succeeds(t, err)
	s.agentHasSeen(t, ctx, i, strconv.Quote(position))
}

// olderDataFiles: the GTIDs are complete, and the rows are not. The primary opens once the current files are back.
func (s *scene) olderDataFiles(t *testing.T, ctx context.Context) {
	i := s.group(t, ctx).Writable
	server := s.Servers[i]
	data, image, current := server.DataDir(), filepath.Join(server.Dir(), "image"), filepath.Join(server.Dir(), "current")
	succeeds(t, server.Stop(ctx), os.CopyFS(image, os.DirFS(data)), server.Start(ctx))
	s.readOnly(t, ctx, i, "0")
	s.writes(t, ctx, "files", 100)
	s.agentHasPosition(t, ctx, i)
	succeeds(t, server.Stop(ctx), s.Agents[i].Stop(ctx), os.Rename(data, current), os.Rename(image, data))
	logs, err := filepath.Glob(filepath.Join(current, "binlog.*"))
	succeeds(t, err)
	for _, log := range logs {
		content, err := os.ReadFile(log)
		succeeds(t, err, os.WriteFile(filepath.Join(data, filepath.Base(log)), content, 0o600))
	}
	succeeds(t, server.Start(ctx), s.Agents[i].Start(ctx))
	s.complains(t, ctx, "was restarted without the data of its last transactions", "its data files are older than its binary log")
	s.refuses(t, ctx, "that its data files lack", "group", "reopen", stage.Group, "--reason", "end-to-end test")
	s.readOnly(t, ctx, i, "1")
	succeeds(t, server.Stop(ctx), os.RemoveAll(data), os.Rename(current, data), server.Start(ctx))
	s.readOnly(t, ctx, i, "0")
	s.noted(t, ctx, "files", 100)
}

// reusedGTIDs: root's writes take the GTIDs of the three missing notes, and a restart hides when they were written.
func (s *scene) reusedGTIDs(t *testing.T, ctx context.Context) {
	old := s.returnsOlder(t, ctx, "real")
	for i := range s.Servers {
		eventually(t, ctx, settled, "the replica takes nothing", func(ctx context.Context) error {
			row, err := s.Servers[i].Row(ctx, "SHOW SLAVE STATUS")
			if i == old || row["Slave_IO_Running"] == "No" {
				return nil
			}
			return errors.Join(err, errors.New("its IO thread runs"))
		})
	}
	for range 3 {
		succeeds(t, s.Servers[old].Exec(ctx, "USE "+stage.Database, insert("root")))
	}
	eventually(t, ctx, settled, "the agent remembers the fork", func(context.Context) error {
		memory, err := os.ReadFile(filepath.Join(s.Agents[old].Dir(), "data", "agent.json"))
		if err == nil && !strings.Contains(string(memory), `"forked"`) {
			err = errors.New(string(memory))
		}
		return err
	})
	succeeds(t, s.Servers[old].Restart(ctx))
	s.refuses(t, ctx, "under GTIDs that its replicas know as others", "group", "reopen", stage.Group, "--reason", "end-to-end test")
	s.failsOverByHand(t, ctx)
	s.complains(t, ctx, "server "+s.Servers[old].Addr()+" of host group "+stage.Group+": this server does not follow", "errant")
	s.counts(t, ctx, s.primary(t, ctx), "real", 3)
	s.counts(t, ctx, s.primary(t, ctx), "root", 0)
}

// crashedLazily: the GTIDs of a primary that crashed without flushing prove nothing, also after its failover.
func (s *scene) crashedLazily(t *testing.T, ctx context.Context) {
	old := s.group(t, ctx).Writable
	succeeds(t, s.Servers[old].Exec(ctx, "SET GLOBAL innodb_flush_log_at_trx_commit=0, GLOBAL innodb_flush_log_at_timeout=600"))
	s.agentHasSeen(t, ctx, old, `"policy":"0"`)
	resume := pause(t, ctx, s.Agents[old].Proc) // the agent must not see the last writes flushed
	s.writes(t, ctx, "lazy", 5)
	succeeds(t, s.Servers[old].Kill())
	resume()
	s.startServer(t, ctx, old)
	s.complains(t, ctx, "was restarted without the data of its last transactions", "innodb_flush_log_at_trx_commit=0")
	s.failsOverByHand(t, ctx)
	s.complains(t, ctx, "server "+s.Servers[old].Addr()+" of host group "+stage.Group+": this server does not follow", "errant")
	s.counts(t, ctx, s.primary(t, ctx), "lazy", 5)
}

// reopened: the replica with the notes that were given up never follows, however much is written.
func (s *scene) reopened(t *testing.T, ctx context.Context) {
	var replica *fleet.Maria
	for _, m := range s.group(t, ctx).Datasources {
		if m.Replica == "member" && m.Role == "replica" {
			replica = s.Servers[m.Index]
		}
	}
	old := s.returnsOlder(t, ctx, "given up")
	has(t, "reopen", s.ctl(t, ctx, exitOK, "group", "reopen", stage.Group, "--reason", "end-to-end test").Stdout, "given up: the transactions")
	s.readOnly(t, ctx, old, "0")
	s.complains(t, ctx, "server "+replica.Addr()+" of host group "+stage.Group+": this server does not follow", "rebuild", "errant transactions were saved")
	position, err := s.Servers[old].Value(ctx, "SELECT SUBSTRING_INDEX(@@gtid_binlog_pos, '-', -1)")
	succeeds(t, err)
	ahead, err := replica.Value(ctx, "SELECT SUBSTRING_INDEX(@@gtid_slave_pos, '-', -1)")
	succeeds(t, err)
	next, err1 := strconv.Atoi(position)
	given, err2 := strconv.Atoi(ahead)
	succeeds(t, err1, err2)
	if next < given+1_000_000_000 {
		t.Errorf("the primary continues at %d, and the replica has %d", next, given)
	}
	s.counts(t, ctx, replica, "given up", 3)
}

// counts wants so many rows with a note on one server.
func (s *scene) counts(t *testing.T, ctx context.Context, server *fleet.Maria, note string, want int) {
	t.Helper()
	got, err := server.Value(ctx, "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note = ?", note)
	if err != nil || got != strconv.Itoa(want) {
		t.Errorf("%s has %s rows %q, want %d: %v", server.Name(), got, note, want, err)
	}
}
