package hosts

import (
	"bytes"
	"crypto/rand"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

//go:embed scripts/sweep.sh
var sweepScript string

// cgroup is the control group that holds all hosts of a lab.
// Unlike a namespace it outlives its processes, so a sweeper removes it when this process closes a pipe or dies.
type cgroup struct {
	dir     string
	sweeper *exec.Cmd
	pipe    io.Closer
	said    bytes.Buffer
}

func newCgroup() (*cgroup, error) {
	parent, err := ownCgroup()
	if err != nil {
		return nil, err
	}
	c := &cgroup{dir: filepath.Join(parent, "zero-lab-"+rand.Text()[:8])}
	c.sweeper = sweep(c.dir)
	c.sweeper.Stderr = &c.said
	if c.pipe, err = c.sweeper.StdinPipe(); err != nil {
		return nil, err
	}
	if err := c.sweeper.Start(); err != nil {
		return nil, err
	}
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		return nil, errors.Join(fmt.Errorf("the hosts' systemd needs a cgroup: %w", err), c.close())
	}
	return c, nil
}

// sweep is the command that empties and removes a cgroup. Its own session shields it from signals to the test's process group.
func sweep(dir string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", sweepScript, "zero-lab-sweeper", dir)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	return cmd
}

func (c *cgroup) close() error {
	if err := errors.Join(c.pipe.Close(), c.sweeper.Wait()); err != nil {
		return fmt.Errorf("remove the lab's cgroup: %w: %s", err, &c.said)
	}
	return nil
}

// ownCgroup returns this process's directory in the version 2 hierarchy, which may be mounted beside those of version 1.
func ownCgroup() (string, error) {
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(mount, "cgroup.controllers")); err != nil { // only version 2 has it
			continue
		}
		for line := range strings.Lines(string(groups)) {
			if own, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
				return filepath.Join(mount, own), nil
			}
		}
	}
	return "", errors.New("the hosts' systemd needs cgroup2, and this machine has not mounted it below /sys/fs/cgroup")
}
