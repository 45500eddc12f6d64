package hosts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// scriptTimeout bounds one block of the manual on one host.
const scriptTimeout = 3 * time.Minute

// bootTimeout bounds the start of a host, which takes a tenth of a second of a processor.
const bootTimeout = 2 * time.Minute

// packageFile is the name of zero's package on the hosts.
const packageFile = "zero_lab.deb"

// memoryDir is a tmpfs below a host's files, for its changes to /usr. Twelve installations on one disk would stall the keepers' syncs.
const memoryDir = "memory"

// All hosts have the directory storageDir of the lab's disk at storageMount. It is the backup storage, and outlives every host.
const (
	storageDir   = "storage"
	storageMount = "/mnt/backups"
)

// addresses are the hosts of the manual, by the last number of their address in 10.0.0.0/24. Applications are at .254, where the test runs.
var addresses = map[string]byte{
	"k1": 1, "k2": 2, "k3": 3, "k4": 4, "p1": 11, "p2": 12, "p3": 13, "db1": 21, "db2": 22, "db3": 23, "db4": 24, "ops": 31,
}

// Lab is one network with the manual's hosts.
type Lab struct {
	fleet *fleet.Fleet
	net   *netns.Bridge
	names []string // by number in the network

	mu     sync.Mutex
	hosts  map[string]*fleet.Proc // each host's first process, by the host's name
	mounts []string
}

// NewLab creates the network. Every host gets the Debian package at the path deb.
// The process must run in its own namespaces (package enter), and joins the network as the applications' host.
func NewLab(f *fleet.Fleet, deb string) (*Lab, error) {
	packages := filepath.Join(f.Dir(), "disk", "packages")
	content, err := os.ReadFile(deb)
	err = errors.Join(err, os.MkdirAll(filepath.Join(f.Dir(), "disk", storageDir), 0o755))
	if err := errors.Join(err, os.MkdirAll(packages, 0o755), os.WriteFile(filepath.Join(packages, packageFile), content, 0o644)); err != nil {
		return nil, err
	}
	l := &Lab{fleet: f, hosts: map[string]*fleet.Proc{}}
	cfg := netns.Config{Prefix: netip.MustParsePrefix("10.0.0.0/24")}
	for name := range addresses {
		l.names = append(l.names, name)
	}
	slices.Sort(l.names)
	for _, name := range l.names {
		cfg.Hosts = append(cfg.Hosts, addresses[name])
	}
	cfg.Nodes = len(cfg.Hosts)
	l.net, err = netns.NewBridge(cfg)
	return l, err
}

// Close removes the network and the mounts. The fleet stops the hosts.
func (l *Lab) Close() error {
	err := l.net.Close()
	for _, dir := range l.mounts {
		err = errors.Join(err, unix.Unmount(dir, unix.MNT_DETACH))
	}
	return err
}

func (l *Lab) mountMemory(dir string) error {
	if err := errors.Join(os.MkdirAll(dir, 0o755), unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755")); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.mounts, dir) {
		l.mounts = append(l.mounts, dir)
	}
	return nil
}

// Addr is a host's address.
func (l *Lab) Addr(name string) string { return l.net.Addr(slices.Index(l.names, name)).String() }

// Add creates Debian hosts without zero, and powers them on.
func (l *Lab) Add(ctx context.Context, names ...string) error {
	return each(names, func(name string) error {
		if err := l.create(name); err != nil {
			return fmt.Errorf("make the host %s: %w", name, err)
		}
		return l.PowerOn(ctx, name)
	})
}

// dirs returns the directories of the files that a host has changed, and of its data.
func (l *Lab) dirs(name string) (files, disk string) {
	return filepath.Join(l.fleet.Dir(), "files", name), filepath.Join(l.fleet.Dir(), "disk", name)
}

// furnish makes the files of a new host.
func (l *Lab) furnish(name string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	files, disk := l.dirs(name)
	packages := filepath.Join(l.fleet.Dir(), "disk", "packages")
	err = l.mountMemory(filepath.Join(files, memoryDir))
	for _, dir := range []string{"etc", "var/cache", "var/log", ".work/etc", ".work/var", memoryDir + "/usr/bin", memoryDir + "/.work/usr"} {
		err = errors.Join(err, os.MkdirAll(filepath.Join(files, dir), 0o755))
	}
	for _, dir := range []string{"mysql", "zero"} {
		err = errors.Join(err, os.MkdirAll(filepath.Join(disk, dir), 0o755))
	}
	err = errors.Join(err, os.Symlink(packages, filepath.Join(files, packageDir)))
	for _, program := range []string{"systemctl", "apt-get", "ssh"} {
		err = errors.Join(err, os.Symlink(self, filepath.Join(files, memoryDir, "usr/bin", program)))
	}
	// Names are resolved, both ways, as in a network with a name service.
	return errors.Join(err, os.WriteFile(filepath.Join(files, "etc/hosts"), []byte(l.nameService(name)), 0o644))
}

func (l *Lab) create(name string) error {
	number := slices.Index(l.names, name)
	if number < 0 {
		return fmt.Errorf("%w: the lab has no address for it", ErrPage)
	}
	self, err := os.Executable()
	if err := errors.Join(err, l.furnish(name)); err != nil {
		return err
	}
	files, disk := l.dirs(name)
	// The first process dies with unshare, and takes the host's other processes along.
	proc, err := l.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: "unshare", NetNS: l.net.Namespace(number), KillOnClose: true,
		Args: []string{"--mount", "--uts", "--ipc", "--pid", "--fork", "--mount-proc", "--kill-child=KILL", self},
		Env:  []string{envHost + "=" + name, envFiles + "=" + files, envDisk + "=" + disk, envUp + "=" + l.upFile(name), envMySQL + "=" + testkit.MySQLDir()},
		Ready: func(context.Context) error {
			if up, err := os.Stat(l.upFile(name)); err != nil || up.Size() == 0 {
				return errors.New("it has not started its services yet")
			}
			return nil
		},
		ReadyTimeout: bootTimeout,
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hosts[name] = proc
	return nil
}

func (l *Lab) nameService(self string) string {
	text := "127.0.0.1 localhost\n127.0.1.1 " + self + "\n" // as Debian's installer has it
	for _, name := range l.names {
		text += l.Addr(name) + " " + name + "\n"
	}
	return text
}

// PowerOn starts a host, and with it the services that are enabled there.
func (l *Lab) PowerOn(ctx context.Context, name string) error {
	h, err := l.host(name)
	if err != nil {
		return err
	}
	if err := os.Remove(l.upFile(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return h.Start(ctx)
}

// upFile is not empty once the host has started.
func (l *Lab) upFile(name string) string { return filepath.Join(l.fleet.Dir(), "files", name, ".up") }

// PowerOff ends all of a host's processes at once.
func (l *Lab) PowerOff(name string) error {
	h, err := l.host(name)
	if err != nil {
		return err
	}
	return h.Kill()
}

// Cut pulls the network cables of these hosts, and plugs in all others.
func (l *Lab) Cut(names ...string) error {
	rules := map[fault.Pair]fault.Rule{}
	for _, name := range names {
		one := slices.Index(l.names, name)
		for other := fault.Driver; other < len(l.names); other++ {
			if other != one {
				rules[fault.Pair{From: one, To: other}] = fault.Rule{Cut: true}
				rules[fault.Pair{From: other, To: one}] = fault.Rule{Cut: true}
			}
		}
	}
	return l.net.Set(rules)
}

func (l *Lab) host(name string) (*fleet.Proc, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.hosts[name]; h != nil {
		return h, nil
	}
	return nil, fmt.Errorf("the host %s was not made", name)
}

// Run runs a script on a host and returns its standard output. The shell runs as root and exits at the first failure.
func (l *Lab) Run(ctx context.Context, name, script string) (string, error) {
	h, err := l.host(name)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	outer := fmt.Sprintf("/proc/%d/ns/", h.PID())
	res, err := l.fleet.Run(ctx, "nsenter", "--net="+outer+"net", "--mount="+outer+"mnt", "--uts="+outer+"uts", "--ipc="+outer+"ipc",
		"--pid="+outer+"pid_for_children",
		"/usr/bin/env", "-i", "--chdir=/root", "HOME=/root", "TERM=dumb", "LANG=C.UTF-8", "/bin/bash", "--login", "-e", "-o", "pipefail", "-c", script)
	if err != nil {
		return res.Stdout, fmt.Errorf("on %s: %w", name, err)
	}
	if res.Code != 0 {
		return res.Stdout, fmt.Errorf("on %s: exit %d: %s%s", name, res.Code, res.Stdout, res.Stderr)
	}
	return res.Stdout, nil
}

// Type runs blocks of the manual, one after the other, on the hosts that they name.
func (l *Lab) Type(ctx context.Context, blocks []*Block) error {
	for _, b := range blocks {
		hosts := [][]string{b.Hosts}
		if b.InTurn {
			hosts = slices.Collect(slices.Chunk(b.Hosts, 1))
		}
		for _, some := range hosts {
			err := each(some, func(name string) error {
				_, err := l.Run(ctx, name, b.Script)
				return err
			})
			if err != nil {
				return fmt.Errorf("%s: %w", b, err)
			}
		}
		b.Typed = true
	}
	return nil
}

// each calls do for all hosts concurrently.
func each(names []string, do func(name string) error) error {
	errs := make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() { errs[i] = do(name) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Logs returns the last lines of every service's log.
func (l *Lab) Logs(lines int) string {
	files, err := filepath.Glob(filepath.Join(l.fleet.Dir(), "files", "*", "var/log", "*.log"))
	if err != nil {
		return err.Error()
	}
	var b strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			fmt.Fprintln(&b, err)
			continue
		}
		all := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
		fmt.Fprintf(&b, "--- %s\n%s\n", strings.TrimPrefix(file, l.fleet.Dir()), strings.Join(all[max(0, len(all)-lines):], "\n"))
	}
	return b.String()
}
