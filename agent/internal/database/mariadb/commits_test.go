package mariadb

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// onVolume starts a server whose binary log has a small volume of its own, in a mount
// namespace that ends with it. It returns the volume's directory as this process sees it.
func onVolume(t *testing.T) (n *node, volume string) {
	t.Helper()
	testkit.NeedMaria(t)
	if os.Getuid() != 0 {
		t.Skip("mounting a volume needs root")
	}
	dir := t.TempDir()
	inside, image := filepath.Join(dir, "log"), filepath.Join(dir, "img")
	if err := errors.Join(os.Mkdir(inside, 0o700), os.WriteFile(image, nil, 0o600), os.Truncate(image, 24<<20)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mkfs.ext4", "-q", "-F", image).CombinedOutput(); err != nil {
		t.Skipf("mkfs.ext4: %v: %s", err, out)
	}
	cfg := pool.Config
	cfg.ID = 9
	s := must[*testkit.Server](t)(testkit.NewServer(t.Context(), cfg))
	t.Cleanup(func() { succeed(t, s.Close()) })
	s.Wrap = func(c *exec.Cmd) {
		script := fmt.Sprintf(`mount -o loop %s %s && exec "$0" "$@" --log-bin=%s/bin`, image, inside, inside)
		c.Args = append([]string{"sh", "-c", script, c.Path}, c.Args[1:]...)
		c.Path = "/bin/sh"
		c.SysProcAttr.Unshareflags = syscall.CLONE_NEWNS
	}
	n = newNode(&testkit.Group{Servers: []*testkit.Server{s}}, 0)
	restart(t, n)
	n.exec(t, pool.Prepare)
	n.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY AUTO_INCREMENT, v MEDIUMBLOB); SET GLOBAL read_only=0")
	// MariaDB 11.8 spills a larger transaction to the binary log's volume, so its INSERT would stop before the commit.
	n.exec(t, "SET GLOBAL binlog_cache_size=1048576")
	return n, fmt.Sprintf("/proc/%d/root%s", n.proc.PID(), inside)
}

// fill leaves no room on a volume.
func fill(t *testing.T, volume string) {
	t.Helper()
	f, err := os.Create(filepath.Join(volume, "other"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// freeze stops all writing to a volume until the test ends. A guard thaws it if this
// process is killed: what waits for a frozen volume cannot even be killed.
func freeze(t *testing.T, volume string) {
	t.Helper()
	guard := exec.Command("sh", "-c", `fsfreeze -f . && echo frozen && { read x; fsfreeze -u .; }`)
	guard.Dir = volume
	in, err := guard.StdinPipe() // ends with this process
	if err != nil {
		t.Fatal(err)
	}
	out, err := guard.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := guard.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := guard.Wait(); err != nil && !strings.Contains(err.Error(), "exit status 1") { // read found the end
			t.Errorf("thaw: %v", err)
		}
	})
	if text, err := io.ReadAll(io.LimitReader(out, 6)); string(text) != "frozen" {
		t.Skipf("the volume cannot be frozen: %q, %v", text, err)
	}
}

// TestCommitsThatStandStill: State says what they wait for, and who may hold the lock;
// asking again and again leaves one statement hanging in the server, not one for each look.
func TestCommitsThatStandStill(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		waits   string
		arrange func(t *testing.T, n *node, volume string)
	}{
		{core.WaitsForLock, func(t *testing.T, n *node, _ string) { run(t, n.login(t, "boss"), "FLUSH TABLES WITH READ LOCK") }},
		{core.WaitsForRoom, func(t *testing.T, _ *node, volume string) { fill(t, volume) }},
		{core.WaitsForDisk, func(t *testing.T, _ *node, volume string) { freeze(t, volume) }},
	} {
		t.Run(test.waits, func(t *testing.T) {
			n, volume := onVolume(t)
			s := n.server(t)
			idle := must[core.State](t)(s.State(t.Context()))
			if len(idle.Commits.List) != 0 {
				t.Fatalf("an idle server: %+v", idle.Commits)
			}
			client := n.login(t, "app")
			var writing sync.WaitGroup
			t.Cleanup(func() { n.kill(); writing.Wait() }) // after the volume was thawed
			test.arrange(t, n, volume)
			writing.Go(func() {
				if _, err := client.ExecContext(t.Context(), "INSERT INTO app.t(v) VALUES (REPEAT('x', 90000))"); err == nil {
					t.Error("the commit did not stand still")
				}
			})
			var first, st core.State
			eventually(t, "a commit waits for "+test.waits, func() bool {
				first, st = st, must[core.State](t)(s.State(t.Context())) // it moves the binary log's position before it waits for the disk
				if test.waits == core.WaitsForDisk && first.GTIDBinlogPos == idle.GTIDBinlogPos {
					return false
				}
				return first.Commits != nil && len(first.Commits.List) == 1 && len(st.Commits.List) == 1 && st.Commits.List[0].For == test.waits
			})
			for end := time.Now().Add(8 * core.PositionTimeout); time.Now().Before(end); {
				st = must[core.State](t)(s.State(t.Context()))
				if len(st.Commits.List) != 1 || st.Commits.List[0].Query != first.Commits.List[0].Query || !st.Commits.List[0].Measured {
					t.Fatalf("another look: %+v, the first: %+v", st.Commits, first.Commits)
				}
			}
			if test.waits == core.WaitsForDisk && st.Commits.List[0].Work != first.Commits.List[0].Work {
				t.Errorf("it works: %+v, before %+v", st.Commits, first.Commits)
			}
			if holds := strings.Contains(st.Commits.Blockers, "of boss from localhost, since "); holds != (test.waits == core.WaitsForLock) || strings.Contains(st.Commits.Blockers, "of app") {
				t.Errorf("who may hold a lock: %q", st.Commits.Blockers)
			}
			hanging, err := strconv.Atoi(n.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER=? AND COMMAND='Query' AND TIME_MS > 200", agentUser))
			if err != nil || hanging > 1 {
				t.Errorf("%d statements of the agent hang, %v", hanging, err)
			}
		})
	}
}
