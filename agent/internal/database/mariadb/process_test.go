package mariadb

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestKill ends servers that answer, that are stopped, and those that nobody has
// talked to yet, and tells when one is dead.
func TestKill(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	for _, test := range []struct {
		name string
		n    *node
		met  bool // the agent has talked to it before
		stop bool
	}{{"answers", a, true, false}, {"is stopped", b, true, true}, {"was stopped before the agent started", c, false, true}} {
		t.Run(test.name, func(t *testing.T) {
			s := test.n.server(t)
			if test.met {
				must[core.State](t)(s.State(t.Context()))
				p := must[core.Process](t)(s.Attach(t.Context(), test.n.dir))
				if p.PID != test.n.proc.PID() {
					t.Errorf("attached to %d, the server is %d", p.PID, test.n.proc.PID())
				}
				if again := must[core.Process](t)(s.Attach(t.Context(), test.n.dir)); again != p {
					t.Errorf("attached to %+v, before to %+v", again, p)
				}
			}
			if s.Dead(t.Context(), test.n.dir) {
				t.Error("dead while it lives")
			}
			if test.stop {
				if err := test.n.proc.Pause(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			for range 2 { // done already is done
				if err := s.Kill(ctx, test.n.dir); err != nil {
					t.Fatal(err)
				}
				if !s.Dead(t.Context(), test.n.dir) {
					t.Error("not dead")
				}
			}
			<-test.n.proc.Exited()
		})
	}
}

// TestNotTheServer: nothing but the server at this data directory is held.
func TestNotTheServer(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	sleeper := exec.Command("sleep", "60")
	if err := sleeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sleeper.Process.Kill(); _ = sleeper.Wait() })
	for name, pid := range map[string]int{"another program": sleeper.Process.Pid, "init": 1, "itself": os.Getpid(), "none": 0, "another server": b.proc.PID()} {
		if h, err := core.Hold(pid, a.dir); !errors.Is(err, core.ErrNoProcess) {
			t.Errorf("%s: %+v, %v", name, h, err)
		}
	}
	if pid := core.FindProcess(a.dir); pid != a.proc.PID() {
		t.Errorf("found %d, want %d", pid, a.proc.PID())
	}
	s := a.server(t, func(c *core.Config) { c.Socket = "" })
	if _, err := s.Attach(t.Context(), a.dir); !errors.Is(err, core.ErrNoProcess) {
		t.Errorf("over TCP: %v", err)
	}
	if s.Dead(t.Context(), a.dir) {
		t.Error("one that cannot be seen is not dead")
	}
}

// TestAliveWhileCommitsWait: commits that wait for an acknowledgement block the
// reading of the binary log's position, and that is no death.
func TestAliveWhileCommitsWait(t *testing.T) {
	a, b, c := servers(t)
	for _, n := range []*node{b, c} {
		n.exec(t, "STOP SLAVE")
	}
	s := a.server(t)
	for range 4 {
		conn := a.login(t, "app")
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, _ = conn.ExecContext(context.Background(), "INSERT INTO t(v) VALUES (1)") // let go at the end
		}()
		t.Cleanup(func() { <-done })
	}
	t.Cleanup(func() { a.exec(t, semiSyncSourceOff) })
	eventually(t, "commits wait", func() bool { return a.status(t, "Rpl_semi_sync_master_wait_sessions") != "0" })
	for range 3 {
		began := time.Now()
		st := must[core.State](t)(s.State(t.Context()))
		if took := time.Since(began); took > 2*time.Second || !st.Reachable || st.SemiSync.WaitSessions == 0 {
			t.Errorf("after %v: %+v", took, st)
		}
	}
}
