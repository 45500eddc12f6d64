package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestSupervise(t *testing.T) {
	fleet.Lengthy(t)
	supervise(t, testkit.FlavorMariaDB)
}

func TestMySQLSupervise(t *testing.T) {
	fleet.Variant(t, "TestSupervise")
	testkit.NeedMySQL(t)
	supervise(t, testkit.FlavorMySQL)
}

// supervise founds a group on empty volumes, and does to its primaries what happens to containers.
func supervise(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 15*time.Minute)
	s := startSupervised(t, ctx, flavor)
	step := func(name string, run func(*testing.T, context.Context)) {
		if !t.Run(name, func(t *testing.T) { run(t, ctx) }) {
			t.FailNow()
		}
	}
	step("accounts and options", s.prepared)
	step("settings", s.groupSettings)
	step("SIGTERM hands over", s.handsOver)
	step("the primary returns empty", s.returnsEmpty)
	step("a crashed replica restarts", s.serverRestarts)
	step("no row is lost", s.nothingLost)
	step("agent and guard fail", s.fencesAlone)
	step("the agent cannot restart", s.endsWithAgent)
}

func (s *supervised) prepared(t *testing.T, ctx context.Context) {
	for _, p := range s.pods {
		var got string
		succeeds(t, s.root(t, p).QueryRowContext(ctx,
			"SELECT CONCAT_WS(' ', @@max_connections, @@character_set_server, HOUR(CONVERT_TZ('2020-01-01', 'UTC', 'Asia/Tokyo')), BINARY GROUP_CONCAT(Host)) FROM mysql.user WHERE User IN ('root', '')").Scan(&got))
		if want := "77 utf8mb4 9 localhost"; got != want {
			t.Errorf("%s: max_connections, character set, Tokyo's offset and root's hosts are %q, want %q", p.Name(), got, want)
		}
	}
}

func (s *supervised) handsOver(t *testing.T, ctx context.Context) {
	for range 2 {
		p := s.primary(t, ctx)
		succeeds(t, p.Stop(ctx))
		if end, err := p.Wait(ctx); err != nil || end.Code != 0 {
			t.Fatalf("supervise ended with %v (%v)", end, err)
		}
		s.writesGoOn(t, ctx)
		succeeds(t, p.Launch())
		s.ready(t, ctx)
	}
	var list api.SwitchListAnswer
	succeeds(t, ask(ctx, s.Fleet, &list, "switch", "list"))
	done := 0
	for _, sw := range list.Switches {
		if sw.Kind != api.KindPlanned {
			t.Errorf("switch %s is a %s: %s", sw.ID, sw.Kind, sw.Reason)
		} else if sw.Code == api.OK {
			done++
		}
	}
	if failures := s.work.Failures(s.work.Span()); done != 2 || len(failures) > 0 {
		t.Errorf("%d switchovers, want 2; clients saw %v", done, failures)
	}
}

// returnsEmpty lets all containers die at once, so that the empty server is still the recorded primary when it returns (R42).
func (s *supervised) returnsEmpty(t *testing.T, ctx context.Context) {
	old := s.primary(t, ctx)
	succeeds(t, s.Keepers()[0].Kill())
	for _, p := range s.pods {
		p.kill(t)
	}
	succeeds(t, os.RemoveAll(old.file("mysql")), s.Keepers()[0].Start(ctx), old.Launch())
	eventually(t, ctx, filled, "the empty server", s.root(t, old).PingContext)
	for _, p := range s.pods {
		if p != old {
			succeeds(t, p.Launch())
		}
	}
	s.apply(t, ctx)
	s.writesGoOn(t, ctx)
	if s.primary(t, ctx) == old {
		t.Fatal("the empty server is the primary")
	}
	s.ready(t, ctx)
}

func (s *supervised) serverRestarts(t *testing.T, ctx context.Context) {
	fleet.Variant(t, "the restarts of whole containers")
	p := s.pods[0]
	if p == s.primary(t, ctx) {
		p = s.pods[1]
	}
	running := p.processes()
	server := max(running["mariadbd"], running["mysqld"])
	signalProcess(t, server, syscall.SIGKILL)
	reaped(t, ctx, server)
	eventually(t, ctx, filled, "the server's next start", func(context.Context) error {
		if now := p.processes(); now["mariadbd"]+now["mysqld"] == 0 {
			return errors.New("no server runs")
		}
		return nil
	})
	succeeds(t, p.Stop(ctx), p.Launch()) // SIGTERM during the crash recovery
	s.ready(t, ctx)
}

func (s *supervised) nothingLost(t *testing.T, ctx context.Context) {
	s.writesGoOn(t, ctx)
	s.work.Stop()
	for _, p := range s.pods {
		db := s.root(t, p)
		eventually(t, ctx, settled, "the rows of "+p.Name(), func(ctx context.Context) error {
			loss, err := s.work.Examine(ctx, db, "app")
			if len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
				return fmt.Errorf("%+v", loss)
			}
			return err
		})
	}
}

func (s *supervised) fencesAlone(t *testing.T, ctx context.Context) {
	p := s.primary(t, ctx)
	running, db := p.processes(), s.root(t, p)
	signalProcess(t, running["zeroagent"], syscall.SIGSTOP)
	signalProcess(t, running["zeroguard"], syscall.SIGKILL)
	eventually(t, ctx, 25*time.Second, "a fence before the next agent", func(ctx context.Context) error {
		var writable bool
		if err := db.QueryRowContext(ctx, "SELECT NOT @@read_only").Scan(&writable); err == nil && writable {
			return errors.New("the server is writable")
		}
		return ctx.Err() // read-only, or killed
	})
	signalProcess(t, running["zeroagent"], syscall.SIGKILL)
	reaped(t, ctx, running["zeroguard"]) // an orphan
	eventually(t, ctx, settled, "the next agent", func(ctx context.Context) error {
		return p.WaitHTTP(ctx, "http://"+p.http+"/livez", fleet.StatusOK)
	})
}

func (s *supervised) endsWithAgent(t *testing.T, ctx context.Context) {
	p := s.pods[0]
	db := s.root(t, p)
	p.ExpectEnd()
	succeeds(t, os.Remove(s.secret("fleet/replication.password")))
	signalProcess(t, p.processes()["zeroagent"], syscall.SIGKILL)
	if end, err := p.Wait(ctx); err != nil || end.Code != 78 || db.PingContext(ctx) == nil {
		t.Errorf("supervise ended with %v (%v), want code 78 and no server", end, err)
	}
	has(t, "the log", p.LogTail(100), "--replication-password-ref", "the agent cannot run")
}

func signalProcess(t *testing.T, pid int, sig syscall.Signal) {
	t.Helper()
	if pid <= 0 {
		t.Fatalf("the process that should get %v does not run", sig)
	}
	succeeds(t, syscall.Kill(pid, sig))
}

func reaped(t *testing.T, ctx context.Context, pid int) {
	t.Helper()
	eventually(t, ctx, settled, "no zombie", func(context.Context) error {
		if state, err := testkit.ProcessState(pid); err == nil {
			return fmt.Errorf("process %d has the state %c", pid, state)
		}
		return nil
	})
}
