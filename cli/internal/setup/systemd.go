package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

const (
	// commandTimeout allows for the shutdown of a server with a large buffer pool.
	commandTimeout = time.Hour
	// renewalTimer keeps the host's identity from expiring.
	renewalTimer = "zeroctl-renew.timer"
)

func command(ctx context.Context, name string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %.1000s", name, strings.Join(args, " "), err, bytes.Join(bytes.Fields(out), []byte(" ")))
	}
	return nil
}

func systemctl(ctx context.Context, args ...string) error { return command(ctx, "systemctl", args...) }

// checkSystem refuses a host on which no step could work.
func checkSystem() error {
	if !exists("/run/systemd/system") {
		return refuse("this command needs Linux with systemd: see docs/by-hand/install.md for other hosts")
	}
	if os.Geteuid() != 0 {
		return refuse("this command writes %s and starts services: run it as root", settingsDir)
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

var serviceOfCgroup = regexp.MustCompile(`(?m)^(?:0:|\d+:name=systemd):.*/([\w@.:-]+\.service)$`)

// unitOf returns the service that a process belongs to. It is empty if there is none, or the process has ended.
func unitOf(procDir string) string {
	if groups, err := os.ReadFile(filepath.Join(procDir, "cgroup")); err == nil {
		if match := serviceOfCgroup.FindSubmatch(groups); match != nil {
			return string(match[1])
		}
	}
	return ""
}

// killRemains ends the processes that a stopped service has left, as the agent leaves its guard.
func killRemains(ctx context.Context, unit string) error {
	return await(ctx, patience, func() error {
		processes, err := filepath.Glob("/proc/[0-9]*")
		for _, dir := range processes {
			if unitOf(dir) == unit {
				if err := systemctl(ctx, "kill", "--signal=KILL", unit); err != nil {
					return err
				}
				return fmt.Errorf("process %s of %s still runs", filepath.Base(dir), unit)
			}
		}
		return err
	})
}

// dropIns maps the drop-ins that the server's unit needs to the package's files.
func (r *record) dropIns() map[string]string {
	const shared, handOver = "/usr/share/zero/", "50-zero-hand-over.conf"
	dir := "/systemd/system/" + r.Unit + ".d/"
	links := map[string]string{"/etc" + dir + "zero.conf": shared + string(r.Server.Found.Flavor()) + "-zero.conf"}
	if !exists("/usr/lib" + dir + handOver) { // the package installs it for the usual names
		links["/etc"+dir+handOver] = shared + handOver
	}
	return links
}

// installDropIns makes links, so that an upgrade of zero brings its changes.
func (r *record) installDropIns(ctx context.Context) error {
	for link, packaged := range r.dropIns() {
		if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o755), os.RemoveAll(link), os.Symlink(packaged, link)); err != nil {
			return err
		}
	}
	return systemctl(ctx, "enable", r.Unit) // which also reloads the units
}
