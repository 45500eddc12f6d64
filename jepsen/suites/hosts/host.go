package hosts

import (
	"context"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

var (
	//go:embed scripts/boot.sh
	bootScript string
	//go:embed scripts/enter.sh
	enterScript string
)

// host is a Debian system in systemd-nspawn. Its process runs from power-on to power-off.
type host struct {
	*fleet.Proc
	dir    string
	cgroup string
	netNS  string
}

// files is the directory of the files that the host has changed in the image.
func (h *host) files() string { return filepath.Join(h.dir, "files") }

// bootID returns the id of the current boot, once sshd runs. It does not wait for other services, which may wait for other hosts.
func (h *host) bootID() (string, error) {
	pids, err := os.ReadFile(filepath.Join(h.cgroup, "boot/payload/init.scope/cgroup.procs"))
	if err != nil {
		return "", fmt.Errorf("systemd does not run: %w", err)
	}
	for pid := range strings.FieldsSeq(string(pids)) {
		root := filepath.Join("/proc", pid, "root")
		if _, err := os.Stat(filepath.Join(root, "run/sshd.pid")); err != nil {
			continue
		}
		if id, err := os.ReadFile(filepath.Join(root, "proc/sys/kernel/random/boot_id")); err == nil {
			return string(id), nil
		}
	}
	return "", errors.New("sshd does not run")
}

// sweep kills what is left of the host, and waits until it is gone.
func (h *host) sweep() error {
	if said, err := sweep(h.cgroup).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, said)
	}
	return nil
}

func (l *Lab) create(name string) (err error) {
	number := slices.Index(l.names, name)
	if number < 0 {
		return fmt.Errorf("%w: the lab has no address for it", ErrPage)
	}
	h := &host{dir: l.Dir(name), cgroup: filepath.Join(l.cgroup.dir, name), netNS: l.net.Namespace(number)}
	// The script dies with unshare, and takes the host's processes along.
	h.Proc, err = l.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: "unshare", NetNS: h.netNS, KillOnClose: true,
		Args: append([]string{"--pid", "--fork", "--mount-proc", "--kill-child=KILL", "bash", l.path("boot.sh"), l.image, h.dir, h.cgroup}, l.binds...),
		Ready: func(context.Context) error {
			_, err := h.bootID()
			return err
		},
		ReadyTimeout: bootTimeout,
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.hosts[name] = h
	l.mu.Unlock()
	return l.furnish(h)
}

// furnish gives a new host its name, the names of the others, and zero's package in root's home directory.
func (l *Lab) furnish(h *host) error {
	names := "127.0.0.1 localhost\n127.0.1.1 " + h.Name() + "\n" // as Debian's installer has it
	for _, name := range l.names {
		names += l.Addr(name) + " " + name + "\n"
	}
	etc, home := filepath.Join(h.files(), "etc"), filepath.Join(h.files(), "root")
	return errors.Join(
		os.MkdirAll(filepath.Join(etc, "systemd/system.conf.d"), 0o755),
		// A host's root is on this machine's disk, which may be nearly full. The volumes that a test mounts are watched.
		os.WriteFile(filepath.Join(etc, "systemd/system.conf.d/disks.conf"), []byte("[Manager]\nDefaultEnvironment=ZERO_UNWATCHED_DISKS=/,/tmp\n"), 0o644),
		os.WriteFile(filepath.Join(etc, "hostname"), []byte(h.Name()+"\n"), 0o644),
		os.WriteFile(filepath.Join(etc, "hosts"), []byte(names), 0o644),
		os.Mkdir(home, 0o700),
		os.Symlink(filepath.Join(sharedMount, packageFile), filepath.Join(home, packageFile)),
	)
}
