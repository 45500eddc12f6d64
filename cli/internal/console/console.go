package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Config describes a console. Source and Timeout are required.
type Config struct {
	Source  Source
	Timeout time.Duration // of one request to the keepers
	Storage Storage       // nil: the console knows no backup storage
	// Logins are the people who may log in. Without any, the console asks for no login and changes nothing.
	Logins []Login
	// Left reports whether one of them has lost the right to read. It must not block, and may be nil.
	Left func(name string) bool
	// URL is where browsers reach the console. It gives a host name to accept, and a path prefix. Loopback names are always accepted.
	URL    *url.URL
	Logger hclog.Logger
	Now    func() time.Time // nil: the system's clock
}

// Console is the handler of all pages, and the loops that feed them.
type Console struct {
	cfg        Config
	handler    http.Handler
	observer   *observer
	cache      *cache
	counter    *counter
	archives   *archives
	navigation *navigation
	sessions   *sessions
	runs       *runs
	templates  templates
}

// New makes a console. It asks the keepers nothing before Serve.
func New(cfg Config) *Console {
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Console{cfg: cfg, cache: newCache(cfg.Now), sessions: newSessions(cfg.Logins, cfg.Left, cfg.Now), runs: newRuns()}
	c.observer = newObserver(cfg)
	c.templates = newTemplates(c.observer.names)
	c.counter = newCounter(cfg, c.observer)
	c.archives = newArchives(cfg, c.observer)
	c.navigation = &navigation{cfg: cfg, observer: c.observer, unused: map[string]bool{}}
	c.handler = c.guard(c.mux())
	return c
}

// shutdownGrace is how long running requests may take at the end.
const shutdownGrace = 2 * time.Second

// Serve follows the keepers and answers on l until ctx ends. It closes l.
func (c *Console) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var loops sync.WaitGroup
	defer loops.Wait()
	defer cancel()
	server := &http.Server{
		Handler: c.handler, ErrorLog: c.cfg.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
		WriteTimeout: time.Minute + actionWait + 3*c.cfg.Timeout,
	}
	for _, loop := range []func(context.Context){c.observer.follow, c.observer.watch, c.observer.callRolls, c.counter.run, c.archives.run, c.navigation.run} {
		loops.Go(func() { loop(ctx) })
	}
	loops.Go(func() {
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
		defer cancel()
		if server.Shutdown(grace) != nil {
			_ = server.Close() // Shutdown has closed the listener, whose error this would be
		}
	})
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the console: %w", err)
	}
	return nil
}

// since is the time from then to now. The monotonic clock stands still while a laptop sleeps, and the wall clock can be set back,
// so the larger result counts.
func since(now, then time.Time) time.Duration {
	return max(now.Sub(then), now.Round(0).Sub(then.Round(0)))
}

// wakeup wakes a loop early. Signals that the loop has not received yet count as one.
type wakeup chan struct{}

func newWakeup() wakeup { return make(wakeup, 1) }

func (b wakeup) signal() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// sleep waits for d or a signal. It returns false once ctx has ended.
func (b wakeup) sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-b:
	case <-timer.C:
	}
	return ctx.Err() == nil
}
