package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/journal"
	"github.com/zerokeeper/zero/cli/internal/typos"
)

// errStopping is why a daemon that was told to stop is not ready.
var errStopping = errors.New("stopping")

// serve sets up log and HTTP port, and runs the daemon until it ends.
func (f *frame) serve(ctx context.Context) (int, error) {
	recent := new(recentLog)
	log, limiter := newLogger(f.app.Name, f.level, f.logJSON, io.MultiWriter(recent, journal.Adapt(f.app.Name, f.process.err)))
	defer limiter.watch()()
	secretLog.Store(&log)
	typos.WarnOfSpaces(func(path string) { log.Warn(typos.TrailingSpace, "file", path) })
	for _, warning := range f.warnings {
		log.Warn("a setting is probably not meant as it was read", "setting", warning)
	}
	if len(f.former) > 0 {
		log.Info("this data directory keeps former defaults, which a new one does not get: write them into the settings of every host", "settings", strings.Join(f.former, ", "))
	}
	if err := f.settings.MarkNew(); err != nil {
		return ExitFailed, err
	}
	registry := newRegistry()
	state := newHealth(registry)
	mux := http.NewServeMux()
	access := newGuard(f.access, log, f.process.getenv)
	defer access.watchExpiry(registry)()
	server, err := f.app.openHTTP(ctx, f.httpAddr, f.networks, choose(mux, frameMux(log, state, registry, f.pprof)), access, log)
	if err != nil {
		return ExitFailed, err
	}
	defer server.close()
	env := &Env{Log: log, HTTP: mux, Registry: registry, health: state, recent: recent, access: access, values: f.settings, networks: f.networks}
	if server != nil {
		env.HTTPAddr = server.addr
	}
	socket, _ := f.process.getenv("NOTIFY_SOCKET")
	r := &running{log: log, health: state, socket: socket, stops: make(chan string, 1)}
	env.ready, env.stops = r.ready, r.stops
	env.handOver = func(pid int) { server.release(); r.handOver(pid) }
	limit, _ := f.process.getenv("WATCHDOG_USEC")
	defer r.startWatchdog(limit)()
	log.Info("starting", "version", ThisBuild().Version, "http", env.HTTPAddr)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- f.app.Run(ctx, env) }()
	code, err := f.wait(r, cancel, ended)
	if code != ExitOK {
		server.kill()
		return code, nil
	}
	if err != nil && !(r.isStopping() && errors.Is(err, context.Canceled)) {
		log.Error("stopped", "error", err)
		f.slowRestart(err)
		return exitCode(err), nil
	}
	if !r.isStopping() {
		log.Error("stopped without being told to")
		return ExitFailed, nil
	}
	log.Info("stopped")
	return ExitOK, nil
}

// bindPause lies between two starts of a service that cannot bind its address.
const bindPause = 2 * time.Second

// slowRestart delays the exit of a service whose address is taken or not there yet. The agent's unit restarts it within 100 ms,
// to save the lease after a crash, and would otherwise fill the journal.
func (f *frame) slowRestart(err error) {
	if socket, _ := f.process.getenv("NOTIFY_SOCKET"); socket == "" || !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return
	}
	select {
	case <-time.After(bindPause):
	case <-f.process.signals:
	}
}

// wait handles signals until App.Run returns, the shutdown times out or a second signal arrives. A code other than
// ExitOK ends the process immediately.
func (f *frame) wait(r *running, cancel context.CancelFunc, ended <-chan error) (int, error) {
	var late <-chan time.Time
	signalled := false
	stop := func(key string, cause any) {
		if late == nil {
			r.log.Info("stopping", key, cause, "at-most", f.shutdown)
			r.stop()
			cancel()
			late = time.After(f.shutdown)
		}
	}
	for {
		select {
		case why := <-r.stops:
			stop("reason", why)
		case err := <-ended:
			if len(r.stops) > 0 {
				stop("reason", <-r.stops)
			}
			return ExitOK, err
		case <-late:
			r.log.Error("the stop took too long; exiting with work undone", "shutdown-timeout", f.shutdown)
			return ExitFailed, nil
		case sig := <-f.process.signals:
			switch sig {
			case sigVerbose:
				r.log.Warn("log level changed", "to", shift(r.log, -1), "by", "SIGUSR1")
			case sigQuiet:
				r.log.Warn("log level changed", "to", shift(r.log, +1), "by", "SIGUSR2")
			case syscall.SIGHUP: // a terminal that closed, or an operator who expects a reload
				r.log.Info("SIGHUP changes nothing: settings are read at a start")
			default:
				if signalled {
					r.log.Error("second signal: exiting at once", "signal", sig)
					return signalCode(sig), nil
				}
				signalled = true
				stop("signal", sig)
			}
		}
	}
}

// signalCode is a shell's code for a process that a signal ended.
func signalCode(sig os.Signal) int {
	if number, ok := sig.(syscall.Signal); ok {
		return exitSignal + int(number)
	}
	return ExitFailed
}

// running tracks readiness and shutdown.
type running struct {
	log    hclog.Logger
	health *health
	stops  chan string

	mu       sync.Mutex
	socket   string
	stopping bool
	told     bool // READY=1 was sent
}

// ready is Env.Ready. A daemon that stops does not become ready again.
func (r *running) ready(ready bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping {
		return
	}
	if !ready {
		r.health.setState(errors.New("not ready"))
		return
	}
	r.health.setState(nil)
	if r.told {
		return
	}
	r.told = true
	r.tell(notifyReady)
}

// stop reports the shutdown to /readyz and the service manager.
func (r *running) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopping = true
	r.health.setState(errStopping)
	r.tell(notifyStopping)
}

// handOver is the last word to the service manager, which listens only to the main process.
// It turns the watchdog off, because the successor may be an older release, which never reports to it.
func (r *running) handOver(pid int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if pid > 0 {
		r.tell(fmt.Sprintf("MAINPID=%d\nWATCHDOG_USEC=0", pid))
	}
	r.socket = ""
}

func (r *running) isStopping() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stopping
}

// tell notifies the service manager. A failure is only logged.
func (r *running) tell(message string) {
	if err := notify(r.socket, message); err != nil {
		r.log.Warn(fmt.Sprintf("%s was not delivered", message), "error", err)
	}
}
