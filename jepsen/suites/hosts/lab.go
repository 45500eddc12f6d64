package hosts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// scriptTimeout bounds one block of the manual on one host.
const scriptTimeout = 3 * time.Minute

// bootTimeout bounds a boot or a shutdown.
const bootTimeout = 3 * time.Minute

// packageFile is the name of zero's package on the hosts.
const packageFile = "zero_lab.deb"

// Directories that all hosts share. They outlive every host.
const (
	storageMount = "/mnt/backups"
	sharedMount  = "/mnt/shared" // has zero's package
	mysqlMount   = "/mnt/mysql"  // the directory of a MySQL server, if this machine has one
)

// addresses are the hosts of the manual, by the last number of their address in 10.0.0.0/24. Applications are at .254, where the test runs.
var addresses = map[string]byte{
	"web1": 41, "old": 50, "far1": 51, "far2": 52, "far3": 53,
	"k1": 1, "k2": 2, "k3": 3, "k4": 4, "p1": 11, "p2": 12, "p3": 13, "db1": 21, "db2": 22, "db3": 23, "db4": 24, "ops": 31,
}

// Lab is one network with the manual's hosts.
type Lab struct {
	fleet  *fleet.Fleet
	net    fault.Net
	cgroup *cgroup
	image  string
	binds  []string // options of systemd-nspawn for the shared directories
	names  []string // by number in the network

	mu    sync.Mutex
	hosts map[string]*host
	moved sync.Map // the addresses of Readdress, by host
}

// NewLab creates the network. Every host starts from the root file system at the absolute path image, and gets the Debian package deb.
// The process must run in its own namespaces (package enter), and joins the network as the applications' host.
func NewLab(f *fleet.Fleet, image, deb string) (*Lab, error) {
	return labOn(netns.NewBridge, f, image, deb)
}

// NewShapedLab is NewLab with a network that can also delay packets. Every packet passes through this process.
func NewShapedLab(f *fleet.Fleet, image, deb string) (*Lab, error) {
	return labOn(netns.NewSwitch, f, image, deb)
}

func labOn[N fault.Net](network func(netns.Config) (N, error), f *fleet.Fleet, image, deb string) (_ *Lab, err error) {
	l := &Lab{fleet: f, image: image, hosts: map[string]*host{}}
	if err := l.share(deb); err != nil {
		return nil, err
	}
	cfg := netns.Config{Prefix: netip.MustParsePrefix("10.0.0.0/24")}
	for name := range addresses {
		l.names = append(l.names, name)
	}
	slices.Sort(l.names)
	for _, name := range l.names {
		cfg.Hosts = append(cfg.Hosts, addresses[name])
	}
	cfg.Nodes = len(cfg.Hosts)
	if l.net, err = network(cfg); err != nil {
		return nil, err
	}
	if l.cgroup, err = newCgroup(); err != nil {
		return nil, errors.Join(err, l.net.Close())
	}
	return l, nil
}

// path is a place in the lab's directory.
func (l *Lab) path(parts ...string) string {
	return filepath.Join(l.fleet.Dir(), filepath.Join(parts...))
}

// share writes the files that all hosts use.
func (l *Lab) share(deb string) error {
	if _, err := os.Stat(testkit.MySQLDir()); err == nil {
		// The programs of an unpacked Debian package name their libraries by the directory's own path.
		l.binds = append(l.binds, "--bind-ro="+testkit.MySQLDir()+":"+mysqlMount, "--bind-ro="+testkit.MySQLDir())
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	content, err := os.ReadFile(deb)
	for _, mount := range []string{storageMount, sharedMount} {
		err = errors.Join(err, os.MkdirAll(l.path(mount), 0o755))
		l.binds = append(l.binds, "--bind="+l.path(mount)+":"+mount)
	}
	return errors.Join(err,
		os.WriteFile(l.path(sharedMount, packageFile), content, 0o644),
		os.WriteFile(l.path("boot.sh"), []byte(bootScript), 0o644),
		os.WriteFile(l.path("enter.sh"), []byte(enterScript), 0o644),
	)
}

// Share gives every host a copy of a file, and returns its path there.
func (l *Lab) Share(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	shared := filepath.Join(sharedMount, filepath.Base(file))
	return shared, os.WriteFile(l.path(shared), content, 0o644)
}

// Close ends the hosts, and removes their cgroups and the network.
func (l *Lab) Close() error { return errors.Join(l.cgroup.close(), l.net.Close()) }

// Hosts lists the hosts that were added, whether on or off.
func (l *Lab) Hosts() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.hosts))
}

// Addr is a host's address.
func (l *Lab) Addr(name string) string {
	if ip, ok := l.moved.Load(name); ok {
		return ip.(string)
	}
	return l.net.Addr(slices.Index(l.names, name)).String()
}

// Dir holds all that a host writes. A volume that is mounted there before Add becomes the host's disk.
func (l *Lab) Dir(name string) string { return l.path("hosts", name) }

// Add creates Debian hosts without zero, and powers them on.
func (l *Lab) Add(ctx context.Context, names ...string) error {
	return each(names, func(name string) error {
		if err := l.create(name); err != nil {
			return fmt.Errorf("make the host %s: %w", name, err)
		}
		return l.PowerOn(ctx, name)
	})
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

// Applications is the name of the applications' host in Shape.
const Applications = "applications"

// Shape replaces the rule for each direction between two hosts.
func (l *Lab) Shape(rule func(from, to string) fault.Rule) error {
	places := map[string]int{Applications: fault.Driver}
	for number, name := range l.names {
		places[name] = number
	}
	rules := map[fault.Pair]fault.Rule{}
	for from := range places {
		for to := range places {
			if from != to {
				rules[fault.Pair{From: places[from], To: places[to]}] = rule(from, to)
			}
		}
	}
	return l.net.Set(rules)
}

func (l *Lab) host(name string) (*host, error) {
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
	res, err := l.fleet.Run(ctx, "bash", l.path("enter.sh"), h.cgroup, "-e", "-o", "pipefail", "-c", script)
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
		for _, some := range b.turns() {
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

// Logs returns the last lines that each host's journal has of zero and the database server, also of a host that is off.
// It writes each whole journal to HOST.journal.log in the fleet's directory.
func (l *Lab) Logs(lines int) string {
	var b strings.Builder
	for _, name := range l.Hosts() {
		read := []string{"--directory", l.path("hosts", name, "files/var/log/journal"), "--output=short-precise", "--no-hostname"}
		whole, errWhole := exec.Command("journalctl", read...).CombinedOutput()
		last, errLast := exec.Command("journalctl", append(read, "--unit=zero*", "--unit=mariadb", "--unit=mysql", fmt.Sprint("--lines=", lines))...).CombinedOutput()
		fmt.Fprintf(&b, "--- %s\n%s", name, last)
		if err := errors.Join(errWhole, errLast, os.WriteFile(l.path(name+".journal.log"), whole, 0o644)); err != nil {
			fmt.Fprintln(&b, err)
		}
	}
	return b.String()
}
