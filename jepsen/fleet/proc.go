package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// DefaultStopTimeout bounds the time between SIGTERM and SIGKILL.
	DefaultStopTimeout = 10 * time.Second
	// DefaultReadyTimeout bounds the time from a process's start to its readiness. An agent's includes the start of its server.
	DefaultReadyTimeout = time.Minute
	// killTimeout bounds the wait for a process that was killed. Only a process stuck in the kernel takes so long.
	killTimeout = 10 * time.Second
)

var (
	// ErrStopTimeout means that a process ignored SIGTERM and was killed.
	ErrStopTimeout = errors.New("the process ignored SIGTERM and was killed")
	// ErrNotRunning is returned when a signal is meant for a process that has ended or was never started.
	ErrNotRunning = errors.New("the process is not running")
	// ErrRunning is returned by Start when the process runs already.
	ErrRunning = errors.New("the process is running already")
)

// ProcConfig describes a child process.
type ProcConfig struct {
	// Name names the process's directory and log file in the fleet's directory; it is unique in the fleet.
	Name string
	// Path is the program: a path, or a name looked for in PATH, /usr/sbin and /usr/local/sbin.
	Path string
	// Args are its arguments, without the program's name.
	Args []string
	// Env is appended to the environment of the calling program. zeroctl has no identity unless Env names one.
	Env []string
	// NetNS is the path of the process's network namespace, such as /proc/PID/ns/net. It needs CAP_SYS_ADMIN. Empty: this program's namespace,
	// where Ready always runs.
	NetNS string
	// StopTimeout bounds the time between SIGTERM and SIGKILL. Zero: DefaultStopTimeout.
	StopTimeout time.Duration
	// Ready returns nil once the process serves. Start polls it with a timeout of two seconds a call. Nil: ready at once.
	Ready func(context.Context) error
	// ReadyTimeout bounds the wait for Ready. Zero: DefaultReadyTimeout.
	ReadyTimeout time.Duration
	// KillOnClose makes Fleet.Close kill the process instead of stopping it.
	KillOnClose bool

	prepare func(ctx context.Context, args []string) error // runs before each start; may be nil
}

// Proc is a restartable child process. Each run has its own process group, which ends with the process. All runs share one log file.
type Proc struct {
	fleet *Fleet
	cfg   ProcConfig
	dir   string
	log   string

	control sync.Mutex // one Start or Stop at a time; Kill does not wait for them

	mu  sync.Mutex
	run *run // the current or the last; nil before the first
}

// NewProc registers a process with the fleet and makes its directory; Start starts it.
func (f *Fleet) NewProc(cfg ProcConfig) (*Proc, error) {
	dir, err := f.subdir(cfg.Name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.Name, err)
	}
	return f.newProcIn(dir, cfg)
}

func (f *Fleet) newProcIn(dir string, cfg ProcConfig) (*Proc, error) {
	if cfg.StopTimeout <= 0 {
		cfg.StopTimeout = DefaultStopTimeout
	}
	if cfg.ReadyTimeout <= 0 {
		cfg.ReadyTimeout = DefaultReadyTimeout
	}
	path, err := testkit.LookProgram(cfg.Path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.Name, err)
	}
	cfg.Path = path
	p := &Proc{fleet: f, cfg: cfg, dir: dir, log: dir + ".log"}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.procs = append(f.procs, p)
	return p, nil
}

// Start starts the process and waits until it is ready. On failure Start kills the process, and the error holds the end of the log. extra
// is appended to the command line for this run only.
func (p *Proc) Start(ctx context.Context, extra ...string) error {
	p.control.Lock()
	defer p.control.Unlock()
	r, err := p.launch(extra)
	if err != nil {
		return fmt.Errorf("start %s: %w", p.cfg.Name, err)
	}
	if p.cfg.Ready != nil {
		ctx, cancel := context.WithTimeout(ctx, p.cfg.ReadyTimeout)
		defer cancel()
		defer context.AfterFunc(p.fleet.closing, cancel)()
		err = r.until(ctx, p.cfg.Ready)
	}
	if err = errors.Join(err, r.started()); err != nil {
		err = fmt.Errorf("start %s: %w; the end of its log:\n%s", p.cfg.Name, err, p.LogTail(20))
		return errors.Join(err, r.kill())
	}
	return nil
}

func (p *Proc) launch(extra []string) (*run, error) {
	if r := p.current(); r != nil && r.alive() {
		return nil, ErrRunning
	}
	logFile, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer logFile.Close()
	args := append(append([]string(nil), p.cfg.Args...), extra...)
	if p.cfg.prepare != nil {
		if err := p.cfg.prepare(p.fleet.closing, args); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(p.cfg.Path, args...)
	cmd.Dir = p.dir
	cmd.Env = slices.Concat(os.Environ(), []string{noIdentity, unwatchedDisks, openGroups}, p.fleet.legacySettings(), p.cfg.Env)
	cmd.Stdout, cmd.Stderr = logFile, logFile
	fmt.Fprintf(logFile, "--- %s %s %q\n", time.Now().Format(time.RFC3339Nano), p.cfg.Path, args)

	f := p.fleet
	r, err := f.spawn(p.cfg.Name, cmd, p.cfg.NetNS)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	p.run = r
	p.mu.Unlock()
	go func() {
		defer f.watchers.Done()
		p.watch(r)
	}()
	f.log.Debug("started", "process", p.cfg.Name, "pid", r.pgid)
	return r, nil
}

// Stop sends SIGTERM and SIGCONT, and waits for the exit. If the stop timeout or ctx ends first, Stop kills the process and returns
// ErrStopTimeout. Stop does nothing after an exit.
func (p *Proc) Stop(ctx context.Context) error {
	p.control.Lock()
	defer p.control.Unlock()
	return p.stop(ctx)
}

func (p *Proc) stop(ctx context.Context) error {
	r := p.current()
	if r == nil || !r.alive() {
		return nil
	}
	r.expect()
	if err := errors.Join(r.signal(syscall.SIGTERM), r.signal(syscall.SIGCONT)); err != nil && r.alive() {
		return fmt.Errorf("stop %s: %w", p.cfg.Name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.StopTimeout)
	defer cancel()
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		return errors.Join(fmt.Errorf("stop %s: %w", p.cfg.Name, ErrStopTimeout), r.kill())
	}
}

// Kill sends SIGKILL to the process group and waits. Kill does nothing after an exit.
func (p *Proc) Kill() error {
	r := p.current()
	if r == nil {
		return nil
	}
	return r.kill()
}

// Restart is Stop, then Start. It starts the process even if Stop fails, and returns both errors.
func (p *Proc) Restart(ctx context.Context, extra ...string) error {
	p.control.Lock()
	err := p.stop(ctx)
	p.control.Unlock()
	return errors.Join(err, p.Start(ctx, extra...))
}

// Pause sends SIGSTOP to the process group and waits until the process has stopped. Sockets stay open.
func (p *Proc) Pause(ctx context.Context) error {
	r := p.current()
	if r == nil {
		return fmt.Errorf("pause %s: %w", p.cfg.Name, ErrNotRunning)
	}
	if err := r.pause(ctx); err != nil {
		return fmt.Errorf("pause %s: %w", p.cfg.Name, err)
	}
	return nil
}

// Resume lets a paused process group go on.
func (p *Proc) Resume() error { return p.Signal(syscall.SIGCONT) }

// ExpectEnd allows the current run to exit: Close will not report it.
func (p *Proc) ExpectEnd() {
	if r := p.current(); r != nil {
		r.expect()
	}
}

// Signal sends sig to the process group. A resulting exit is unexpected, unless ExpectEnd was called.
func (p *Proc) Signal(sig syscall.Signal) error {
	r := p.current()
	if r == nil {
		return fmt.Errorf("signal %s: %w", p.cfg.Name, ErrNotRunning)
	}
	if err := r.signal(sig); err != nil {
		return fmt.Errorf("signal %s: %w", p.cfg.Name, err)
	}
	return nil
}

// end stops or kills the process for Fleet.Close.
func (p *Proc) end() error {
	if p.cfg.KillOnClose {
		return p.Kill()
	}
	return p.Stop(context.Background())
}

func (p *Proc) current() *run {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.run
}

// Name is the process's name in the fleet.
func (p *Proc) Name() string { return p.cfg.Name }

// Dir is the process's own working directory.
func (p *Proc) Dir() string { return p.dir }

// LogPath is the file with the output of all runs.
func (p *Proc) LogPath() string { return p.log }

// SetProgram makes later starts run another program, as an upgrade of its package does.
func (p *Proc) SetProgram(path string) {
	p.control.Lock()
	defer p.control.Unlock()
	p.cfg.Path = path
}

// unwatchedDisks keeps a fleet's health from depending on how full this machine is. A test of volumes sets the flag.
const unwatchedDisks = "ZERO_UNWATCHED_DISKS=all"

// openGroups lets keepers without a join file form a group on the fleet's own hosts. A test of the refusal sets the flag.
const openGroups = "ZERO_BOOTSTRAP_OPEN=true"

// legacySettings are the former defaults, which a Legacy fleet gives its new hosts too. They are variables, which older programs ignore.
func (f *Fleet) legacySettings() []string {
	if f.Shipped() {
		return nil
	}
	return []string{
		"ZERO_SKIP_BROKEN_VETOES=false", "ZERO_SAVED_SERVICES=true", "ZERO_STRICT_ACCOUNTS=false", "ZERO_MANAGE_EVENTS=false",
		"ZERO_CLONE_BESIDE=false", "ZERO_CHECK_OPTION_FILES=false", "ZERO_BACKUP_EXCLUSIVE=false",
	}
}
