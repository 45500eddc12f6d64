package tuner

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/optionfiles"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery  = 250 * time.Millisecond
	retryAfter = time.Second
	// mostErrors in a row make a problem. Fewer also follow from a server that stops.
	mostErrors = 3
	// programTimeout bounds a run of the server's program.
	programTimeout = 10 * time.Second
)

// Config is what a Tuner needs.
type Config struct {
	Dir      string // the agent's data directory
	Database mysql.Tuning
	Server   interface {
		Status() health.Status
		DataDir() string
		BeginRestart() bool
		EndRestart()
	}
	Program   *optionfiles.Program
	RoleLock  *rolelock.Lock
	Restart   func(ctx context.Context, dataDir string) error // nil: the agent cannot start the server
	Watch     bool                                            // look at the server even before the first order
	Every     time.Duration
	Pace      health.Pace
	Switching func() bool
	Changed   func(context.Context) error // follows a change of variables
	Hurry     func()                      // requests a heartbeat
	Log       hclog.Logger
}

// Tuner keeps one server's settings.
type Tuner struct {
	cfg    Config
	starts starts

	turn   chan struct{} // a lock that is held during SQL; it guards memory, errors and the option file
	memory *memory
	errors int

	mu     sync.Mutex         // a leaf
	order  *api.SettingsOrder // nil: none has ever come, so the option file is not the agent's
	again  []string
	report api.SettingsReport // its maps never change
}

// New returns a Tuner that goes on where the previous process has stopped.
func New(cfg Config) *Tuner {
	t := &Tuner{cfg: cfg, turn: make(chan struct{}, 1), memory: load(cfg.Dir, cfg.Log)}
	t.order, t.report.Failed = t.memory.Order, maps.Clone(t.memory.Failed)
	if t.order != nil {
		t.report.ID = t.order.ID
	}
	t.report.Done = t.order == nil
	if err := t.memory.resize(); err != nil {
		cfg.Log.Warn("the server's buffers were not sized anew for this host", "error", err)
	}
	return t
}

// Follow takes an order and returns at once. Heartbeats report the outcome.
func (t *Tuner) Follow(_ context.Context, order api.SettingsOrder) error {
	t.mu.Lock()
	if t.order == nil || t.order.ID != order.ID {
		t.order, t.report.ID, t.report.Done, t.report.Problem = &order, order.ID, false, ""
	}
	t.mu.Unlock()
	t.cfg.Hurry()
	return nil
}

// Report returns the state for a heartbeat, and waits for nothing. It is nil for a nil Tuner.
func (t *Tuner) Report() *api.SettingsReport {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	report := t.report
	report.KnowsAdvised = true
	return &report
}

// Settle gives a new order a moment to reach the option file, before a clone stops the server. t may be nil.
func (t *Tuner) Settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	for t != nil && !t.Report().Done && t.cfg.Server.Status().State.Reachable {
		if !wait.Sleep(ctx, lookEvery) {
			return
		}
	}
}

// Run keeps the settings until ctx ends.
func (t *Tuner) Run(ctx context.Context) {
	var looked, retry time.Time
	var started int64
	for wait.Tick(ctx, lookEvery) {
		now := t.cfg.Server.Status()
		if !now.State.Reachable {
			t.watchStart(ctx, now)
			continue
		}
		t.starts.forget()
		news := !t.Report().Done || now.State.Started != started
		if now.Clone.Suspended || t.cfg.Switching() || time.Now().Before(retry) || !news && !t.cfg.Pace.Due(looked, t.cfg.Every) {
			continue
		}
		if err := t.inTurn(ctx, func() error { return t.round(ctx, now) }); err != nil {
			retry = time.Now().Add(retryAfter)
		}
		started, looked = now.State.Started, time.Now()
	}
}

func (t *Tuner) inTurn(ctx context.Context, f func() error) error {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// round carries the order out, and publishes the outcome.
func (t *Tuner) round(ctx context.Context, now health.Status) error {
	t.mu.Lock()
	order, again, last := t.order, t.again, t.report
	t.again = nil
	t.mu.Unlock()
	if order == nil && !t.cfg.Watch {
		return nil
	}
	t.memory.take(order, again)
	report, err := t.tune(ctx, now)
	if err == nil {
		t.errors = 0
	} else {
		t.errors++
		if t.errors < mostErrors || ctx.Err() != nil {
			return err
		}
		if t.errors == mostErrors {
			t.cfg.Log.Warn("the server's settings cannot be checked or applied", "error", err)
		}
		report = last
		report.Problem = ""
		if len(t.memory.values())+len(t.memory.Applied) > 0 {
			report.Problem = err.Error()
		}
	}
	t.mu.Lock()
	report.ID, report.Done, report.Failed = t.report.ID, t.order == order && t.again == nil, maps.Clone(t.memory.Failed)
	t.report = report
	t.mu.Unlock()
	if !reflect.DeepEqual(last, report) {
		t.cfg.Hurry()
	}
	return err
}

// Judge says which of the values the server would refuse. If there is none, it has those of Again applied once more.
func (t *Tuner) Judge(ctx context.Context, r api.SettingsRequest) (report api.SettingsReport, _ error) {
	report.KnowsAdvised = true
	h, err := t.survey(ctx, t.cfg.Server.Status())
	if err == nil {
		_, report.Refused, err = h.judge(ctx, r.Values)
	}
	if err != nil {
		return report, api.Errorf(api.TaskRefused, "%v", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range r.Again {
		if _, known := h.variables[name]; known && t.order != nil && len(report.Refused) == 0 && !slices.Contains(t.again, name) {
			t.again, t.report.Done = append(t.again, name), false
		}
	}
	return report, nil
}
