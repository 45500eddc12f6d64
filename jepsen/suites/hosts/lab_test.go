package hosts

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestLab checks the hosts of make lab, and then kills the process that keeps them. Nothing may stay on the machine.
func TestLab(t *testing.T) {
	needRoot(t)
	image(t)
	command := filepath.Join(t.TempDir(), "lab")
	holder := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^TestKeep$", "-keep", command)
	holder.Env, holder.Stderr = append(os.Environ(), "ZERO_KEEP_FAILED=0"), os.Stderr
	runtime.LockOSThread() // Pdeathsig fires when the starting thread ends
	defer runtime.UnlockOSThread()
	holder.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := holder.StdoutPipe()
	if err == nil {
		err = holder.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { t.Logf("the lab's process: %v", holder.Wait()) })
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), "The hosts are up"); {
		t.Log(lines.Text())
	}
	lab := func(args ...string) string {
		t.Helper()
		said, err := exec.CommandContext(t.Context(), "bash", append([]string{command}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("lab %q: %v: %s", args, err, said)
		}
		return strings.TrimSpace(string(said))
	}
	for script, want := range map[string]string{
		"cat /proc/1/comm":                   "systemd",
		"systemctl is-system-running --wait": "running",
		"ssh db2 hostname":                   "db2",
		"ip route | cut -d' ' -f1":           "10.0.0.0/24",
		"for m in /sys /proc/sys; do findmnt -no OPTIONS $m | tail -1 | cut -d, -f1; done": "ro\nro",
	} {
		if got := lab("on", "db1", script); got != want {
			t.Errorf("%s printed %q, want %q", script, got, want)
		}
	}

	const note = "cat /proc/sys/kernel/random/boot_id >> boots; sort -u boots | wc -l"
	for i, verbs := range [][]string{nil, {"reboot"}, {"cut-power", "power-on"}, {"shutdown", "power-on"}} {
		for _, verb := range verbs {
			lab(verb, "db1")
		}
		if got := lab("on", "db1", note); got != fmt.Sprint(i+1) {
			t.Errorf("after %q the host remembers %s boot ids, want %d", verbs, got, i+1)
		}
	}

	text, err := os.ReadFile(command)
	if err != nil {
		t.Fatal(err)
	}
	// The kernel removes only a cgroup without processes, and the mounts and namespaces end with those.
	made := []string{string(regexp.MustCompile(`/sys/fs/cgroup/[^"]+`).Find(text)), lab("dir")}
	for _, path := range made {
		if _, err := os.Stat(path); err != nil {
			t.Fatal(err)
		}
	}
	if err := holder.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, path := range made {
		err := testkit.Poll(ctx, 50*time.Millisecond, func(context.Context) error {
			if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
				return errors.Join(fmt.Errorf("%s outlives the killed lab", path), err)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}
