package mysql8

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const numReadOnly = 1290 // ER_OPTION_PREVENTS_STATEMENT

// TestMySQLFence shares one group. Each case leaves the primary open.
func TestMySQLFence(t *testing.T) {
	a, _, _ := servers(t)
	fenceCase := func(name string, f func(t *testing.T)) {
		run(t, name, f, a)
		a.promote()
	}
	fenceCase("L6 the fence stops an administrator", func(t *testing.T) {
		boss := a.login("boss", "SET GLOBAL read_only=1", insertion(1))
		if st := a.state(); st.ReadOnly || st.Open() {
			t.Errorf("read_only alone: fenced %t, open %t", st.ReadOnly, st.Open())
		}
		a.do(a.SetReadOnly(t.Context()))
		if err := boss.try(insertion(2)); core.ErrNumber(err) != numReadOnly || !a.state().ReadOnly {
			t.Errorf("the administrator's write: %v", err)
		}
	})
	fenceCase("L7 a fence that still waits is no fence", func(t *testing.T) {
		locker := a.login("app", "LOCK TABLES app.t WRITE")
		fenced := make(chan error, 1)
		go func() { fenced <- a.SetReadOnly(t.Context()) }()
		a.awaitSessions(1, "Waiting for global read lock")
		if a.value("SELECT @@super_read_only") != "1" || a.state().ReadOnly {
			t.Error("super_read_only does not read 1, or the server counts as fenced")
		}
		a.do(locker.try(insertion(3)))
		a.do(locker.try("UNLOCK TABLES"))
		a.do(finished(t, fenced))
	})
	fenceCase("a fence that runs out of time leaves nothing pending", func(t *testing.T) {
		locker := a.login("app", "LOCK TABLES app.t WRITE")
		res, err := a.Fence(t.Context(), core.FenceOptions{Bound: 700 * time.Millisecond})
		refused(t, err, core.ErrFenceTimeout)
		a.do(locker.try("UNLOCK TABLES"))
		a.do(locker.try(insertion(4)))
		if res.ReadOnly || !a.state().Open() {
			t.Errorf("%+v", res)
		}
	})
	fenceCase("L8 a transaction that is prepared during the fence fails it", func(t *testing.T) {
		xa := a.login("app", "XA START 'x'", insertion(5), "XA END 'x'")
		res, err := a.Fence(t.Context(), core.FenceOptions{Bound: patience, Ready: func(context.Context) error { return xa.try("XA PREPARE 'x'") }})
		refused(t, err, core.ErrPreparedXA)
		if err := xa.try("XA COMMIT 'x'"); err != nil || !res.ReadOnly {
			t.Errorf("the commit does not pass the fence: %v, %+v", err, res)
		}
	})
	fenceCase("H7 replicas and readers stay, and open transactions end", func(t *testing.T) {
		writer, reader := a.login("app", "BEGIN", insertion(6)), a.login("app")
		<-time.After(a.TransactionsFresh())
		res := must[core.FenceResult](t)(a.Fence(t.Context(), core.FenceOptions{Bound: patience}))
		if len(res.Killed) != 1 || writer.try("COMMIT") == nil || reader.try("SELECT * FROM app.t") != nil {
			t.Errorf("killed %+v", res.Killed)
		}
		must[history](t)(a.askSource(t.Context(), a.source())) // offline_mode would refuse the replication account
	})
	fenceCase("a global lock's holder is named", func(t *testing.T) {
		boss := a.login("boss", "FLUSH TABLES WITH READ LOCK")
		written := a.login("app").start(insertion(7))
		seen := a.awaitStalled(core.WaitsForLock)
		if !strings.Contains(seen.Blockers, "of boss from localhost, since ") || strings.Contains(seen.Blockers, "of app") {
			t.Errorf("holders: %s", seen.Blockers)
		}
		a.do(boss.try("UNLOCK TABLES"))
		a.do(finished(t, written))
	})
}

// awaitStalled waits until two readings show the same measured commit.
func (n *node) awaitStalled(waits string) *core.Commits {
	n.t.Helper()
	var before, now *core.Commits
	testkit.Await(n.t, "a commit waits for "+waits, func(context.Context) error {
		if before, now = now, n.state().Commits; before == nil || now == nil || len(now.List) != 1 || !slices.Equal(before.List, now.List) ||
			now.List[0].For != waits || !now.List[0].Measured {
			return fmt.Errorf("commits: %+v", now)
		}
		return nil
	})
	return now
}

// TestMySQLFullVolume gives the binary log a small volume, in a mount namespace that ends with the server.
func TestMySQLFullVolume(t *testing.T) {
	if !*long || os.Getuid() != 0 {
		t.Skip("needs -long, and root for a mount")
	}
	testkit.NeedMySQL(t)
	volume, cfg := t.TempDir(), pool.Config
	proc := must[*testkit.Server](t)(testkit.NewServer(t.Context(), cfg))
	t.Cleanup(func() { succeed(t, proc.Close()) })
	proc.Wrap = func(c *exec.Cmd) {
		script := fmt.Sprintf(`mount -t tmpfs -o size=64k none %s && exec "$0" "$@" --log-bin=%s/bin`, volume, volume)
		c.Path, c.Args = "/bin/sh", append([]string{"sh", "-c", script, c.Path}, c.Args[1:]...)
		c.SysProcAttr.Unshareflags = syscall.CLONE_NEWNS
	}
	succeed(t, proc.Start(t.Context()))
	succeed(t, proc.Force(t.Context(), pool.Prepare))
	n := newNode(t, proc)
	defer proc.Kill()
	n.exec("SET GLOBAL read_only=0; CREATE DATABASE app; CREATE TABLE app.t(v MEDIUMBLOB)")
	n.login("app").start("INSERT INTO app.t VALUES (REPEAT('x', 200000))")
	n.awaitStalled(core.WaitsForRoom)
}
