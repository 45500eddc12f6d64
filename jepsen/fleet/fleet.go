package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// ErrClosed is returned by any start after Close.
var ErrClosed = errors.New("the fleet is closed")

// Options configure a fleet. The zero value works.
type Options struct {
	// BinDir holds zero's four programs. The default is $ZERO_BIN. Without either, the fleet builds the programs at their first use.
	BinDir string
	// Legacy says why the fleet is one that was made by hand with an earlier release: edition 0, the former defaults, the accounts of `zeroagent init`
	// without flags, and no TLS to the servers. Empty: it has what `zeroctl setup` ships, unless BinDir is an older release's.
	Legacy string
	// Flavor is testkit.FlavorMariaDB or testkit.FlavorMySQL. Empty: what ZERO_FLAVOR in the environment says, or MariaDB.
	Flavor string
	// Server installs and runs the database servers. The zero value stands for the programs of Flavor.
	Server testkit.Programs
	// ServerSettings returns a server's my.cnf. Nil: what `zeroagent init` prints. Unless the fleet is Legacy, setup's options follow.
	ServerSettings func(id uint32, host string, port uint16) (string, error)
	// Trust is api.TrustClosed or api.TrustOpen. A closed fleet gives each daemon a join file, and zeroctl an identity.
	// Empty: open if BinDir is a release's, and otherwise what TRUST in the environment says, or closed.
	Trust api.TrustMode
	// Cost is what ForTest reserves of the machine. Zero: Standard, which is also the least for MySQL servers.
	Cost Cost
	// Flags are further flags of zero's programs.
	Flags Flags
	// Hosts is the number of hosts with a network namespace of their own. It needs Isolate. Zero: everything runs on loopback.
	Hosts int
	// Shaped connects the hosts with a packet switch that can delay packets. The default is a kernel bridge, which can only drop them.
	Shaped bool
	// Beside makes the fleet a second site. It uses that fleet's hosts from FirstHost on, and continues its server ids.
	Beside    *Fleet
	FirstHost int
	// TempDir is where the fleet's directory is made. Empty: os.TempDir(). It must be short: socket paths have 107 bytes.
	TempDir string
	// Keep leaves the directory in place at Close. KEEP=1 and KEEP=0 in the environment overrule Keep and KeepOnFailure.
	Keep bool
	// KeepOnFailure keeps the directory after Fail, or when Close reports an error.
	KeepOnFailure bool
	// Output receives the path of a kept directory. Nil: os.Stderr.
	Output io.Writer
	// Logger gets starts, stops and unexpected ends. Nil: nothing is logged.
	Logger hclog.Logger
}

// Fleet is a set of child processes and their directory. It is safe for concurrent use.
type Fleet struct {
	opts    Options
	log     hclog.Logger
	dir     string
	ports   *testkit.Ports
	net     fault.Net // nil on loopback
	spawner *spawner
	janitor *janitor
	trust   fleetTrust

	authority *testkit.Certificate // of the servers
	probeRef  string               // refers to the password of the proxies' account

	watchers sync.WaitGroup     // one for each running process, and for each serveRequests
	closing  context.Context    // done when Close begins: no start outlives it
	close    context.CancelFunc // cancels closing

	mu         sync.Mutex
	closed     bool
	failed     bool
	names      map[string]bool
	procs      []*Proc // in the order of creation
	closers    []func() error
	unexpected []error
	keepers    []*Keeper
	lastServer uint32

	build    sync.Once
	buildDir string
	buildErr error
}

// New makes the directory and starts the janitor. The caller must Close the fleet.
func New(opts Options) (*Fleet, error) {
	if opts.Output == nil {
		opts.Output = os.Stderr
	}
	if opts.Logger == nil {
		opts.Logger = hclog.NewNullLogger()
	}
	if err := opts.chooseServer(); err != nil {
		return nil, err
	}
	if keep, err := strconv.ParseBool(os.Getenv("KEEP")); err == nil {
		opts.Keep, opts.KeepOnFailure = keep, keep
	}
	var err error
	if opts.Trust, err = trustMode(opts); err != nil {
		return nil, err
	}
	authority, err := newAuthority()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(opts.TempDir, "zero-")
	if err != nil {
		return nil, fmt.Errorf("make the fleet's directory: %w", err)
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, fmt.Errorf("make the fleet's directory: %w", err)
	}
	f := &Fleet{opts: opts, log: opts.Logger.Named("fleet"), dir: dir, ports: testkit.NewPorts(), spawner: newSpawner(),
		authority: authority, names: make(map[string]bool), trust: fleetTrust{holders: make(map[string]*trust.Holder)}}
	f.closing, f.close = context.WithCancel(context.Background())
	if f.janitor, err = startJanitor(f.spawner, dir, opts.Keep); err != nil {
		f.close()
		f.spawner.stop()
		return nil, errors.Join(fmt.Errorf("start the janitor: %w", err), os.RemoveAll(dir))
	}
	if opts.Beside != nil {
		f.net = opts.Beside.net
	}
	if opts.Hosts > 0 {
		if err := f.connect(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return f, nil
}

// Dir is the fleet's directory: one directory and one log file for each process.
func (f *Fleet) Dir() string { return f.dir }

// FreePorts claims n unused TCP ports of 127.0.0.1 until Close.
func (f *Fleet) FreePorts(n int) ([]int, error) { return f.ports.Take(n) }

// Fail marks the run as failed: with Options.KeepOnFailure the directory is kept.
func (f *Fleet) Fail() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = true
}

// Unexpected lists the unexpected exits, oldest first.
func (f *Fleet) Unexpected() []error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]error(nil), f.unexpected...)
}

// Close stops the processes in reverse order of creation and removes the directory. The error lists unexpected exits and processes that
// ignored SIGTERM. A second call does nothing.
func (f *Fleet) Close() error {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return nil
	}
	f.closed = true
	procs, closers := f.procs, f.closers
	f.mu.Unlock()
	f.close()

	var errs []error
	for i := len(procs) - 1; i >= 0; i-- {
		if err := procs[i].end(); err != nil {
			errs = append(errs, err)
		}
	}
	f.watchers.Wait()
	for i := len(closers) - 1; i >= 0; i-- {
		if err := closers[i](); err != nil {
			errs = append(errs, err)
		}
	}
	errs = append(f.Unexpected(), errs...)

	keep := f.opts.Keep || (f.opts.KeepOnFailure && (f.failed || len(errs) > 0))
	if keep {
		fmt.Fprintf(f.opts.Output, "the fleet's data and logs are kept in %s\n", f.dir)
	} else if err := os.RemoveAll(f.dir); err != nil {
		errs = append(errs, fmt.Errorf("remove the fleet's directory: %w", err))
	}
	errs = append(errs, f.janitor.dismiss(), f.ports.Close())
	f.spawner.stop()
	return errors.Join(errs...)
}

// subdir creates a process's directory. The name must be unique in the fleet.
func (f *Fleet) subdir(name string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return "", ErrClosed
	}
	if name == "" || name != filepath.Base(name) || name[0] == '.' {
		return "", fmt.Errorf("%q cannot name a process: it is used as a directory's name", name)
	}
	if f.names[name] {
		return "", fmt.Errorf("the fleet has a process called %q already", name)
	}
	dir := filepath.Join(f.dir, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	f.names[name] = true
	return dir, nil
}

// onClose runs fn in Close after every process has ended; later registrations run first.
func (f *Fleet) onClose(fn func() error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closers = append(f.closers, fn)
}

func (f *Fleet) addUnexpected(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unexpected = append(f.unexpected, err)
}

// each runs fn for 0 … n-1 concurrently and joins the errors.
func each(ctx context.Context, n int, fn func(ctx context.Context, i int) error) error {
	var wg sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = fn(ctx, i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
