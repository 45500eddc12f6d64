package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// viewEvery is how often, at least, the agent reads the client view and retries enabling events.
const viewEvery = 5 * time.Second

// eventsAgain is the pause before events are enabled on a server that was still read-only.
const eventsAgain = 200 * time.Millisecond

// Database is a database that says what its clients depend on.
type Database interface {
	Address() string
	// ClientView reads the settings, filters and events that clients depend on.
	ClientView(ctx context.Context) (api.ClientView, error)
	// WakeEvents enables the named events that replication disabled.
	WakeEvents(ctx context.Context, may mysql.Permit, names []string) ([]string, error)
}

// Alarms shows problems to an operator.
type Alarms interface {
	SetWarning(kind finding.Kind, text string)
}

// Config is what a Watcher needs.
type Config struct {
	Database Database
	Dir      string // the agent's data directory
	Lease    mysql.Permit
	Trouble  func() error // why the server's last probe failed
	Hurry    func()       // requests a heartbeat, and does not block
	Alarms   Alarms
	Log      hclog.Logger
	Timeout  time.Duration // of one call of the database
	Every    time.Duration // between two readings of the view; 0 or more than viewEvery: viewEvery

	// InheritScheduler turns a new primary's event scheduler off if a person had stopped the old one's, and otherwise on. It is optional.
	InheritScheduler func(ctx context.Context, may mysql.Permit, stopped bool) error
}

// Watcher reads the client view for heartbeats, and enables the old primary's events on a new primary.
type Watcher struct {
	cfg  Config
	wake chan struct{} // the events, the verdict or the past filters have changed

	mu      sync.Mutex      // a leaf
	view    *api.ClientView // nil: never seen
	events  primaryEvents   // to enable here
	leads   bool            // the server is the primary
	told    told
	xa      xaAges
	damaged map[string]string // the last result of Tables

	primaryEvents primaryEvents // see api.ClientView.PrimaryEvents

	filing sync.Mutex // a leaf; guards the file of past filters

	owed         primaryEvents // of Run: events that could not be enabled
	inherited    bool          // of Run: the scheduler was set since the promotion
	stored       told          // of Run: what was last written to verdict.json
	storedEvents primaryEvents // of Run: what was last written to events.json
}

// New returns a Watcher that has not read its server yet.
func New(cfg Config) *Watcher {
	t, events := readTold(cfg.Dir), readPrimaryEvents(cfg.Dir)
	w := &Watcher{cfg: cfg, wake: make(chan struct{}, 1), told: t, stored: t, primaryEvents: events, storedEvents: events}
	w.filtersFile().OnClear(&w.filing, w.refresh) // the cached view shows the past filters
	return w
}

// Granted takes the events to enable and the verdict from a keeper's answer.
func (w *Watcher) Granted(grants []api.Grant) {
	address := w.cfg.Database.Address()
	events := eventsToWake(grants, address)
	w.mu.Lock()
	defer w.mu.Unlock()
	before, eventsBefore := w.told, w.primaryEvents
	if len(grants) > 0 {
		w.told = told{Errant: grants[0].Errant, Drift: grants[0].Drift, Uncompared: grants[0].Uncompared}
		w.leads = grants[0].Primary.Address == address
		if grants[0].PrimaryEvents != nil {
			w.primaryEvents = primaryEvents{grants[0].PrimaryEvents, grants[0].EventMarks}
		}
	}
	if events.equal(w.events) && w.told == before && w.primaryEvents.equal(eventsBefore) {
		return
	}
	w.events = events
	w.refresh()
}

// SawScheduler takes a primary's event_scheduler from each check of the server, so that a failover misses as little as possible.
func (w *Watcher) SawScheduler(value string) {
	if view := w.View(); view != nil && len(view.Events) > 0 && cmp.Or(view.Settings["event_scheduler"], value) != value {
		w.refresh()
	}
}

// refresh makes Run begin its next round at once.
func (w *Watcher) refresh() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// View returns the view as last read, or nil.
func (w *Watcher) View() *api.ClientView {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.view
}

// Run refreshes the client view and enables the old primary's events until ctx ends. It has its own goroutine,
// because ALTER EVENT waits for an acknowledgement like any commit.
func (w *Watcher) Run(ctx context.Context) {
	for warned := false; ctx.Err() == nil; {
		w.storeTold()
		w.storePrimaryEvents()
		pause := min(w.wakeEvents(ctx), cmp.Or(w.cfg.Every, viewEvery))
		_, err := w.ReadView(ctx)
		away := errors.Is(err, mysql.ErrUnreachable) || mysql.ShuttingDown(err)
		failed := err != nil && ctx.Err() == nil && !away && !errors.Is(w.cfg.Trouble(), mysql.ErrUnsupported)
		if failed && !warned {
			w.cfg.Log.Warn("cannot see what clients depend on: no switch compares it", "datasource", w.cfg.Database.Address(), "error", err)
		}
		warned = failed || warned && err != nil
		if away && w.View() == nil { // /replica waits for the first reading
			pause = min(pause, eventsAgain)
		}
		select {
		case <-ctx.Done():
		case <-w.wake:
		case <-time.After(pause):
		}
	}
}

// ReadView reads the view and caches it for heartbeats. The cache outlives the server, for comparison in a failover.
func (w *Watcher) ReadView(ctx context.Context) (*api.ClientView, error) {
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	w.mu.Lock()
	led := w.leads // a view from before the promotion may lack events that were still in the relay log
	w.mu.Unlock()
	view, err := w.cfg.Database.ClientView(ctx)
	w.mu.Lock()
	leads := w.leads
	w.xa = w.xa.next(view.XA)
	if err != nil {
		w.xa = nil
	}
	w.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if view.Filters, err = w.withPastFilters(view.Filters, leads); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if led && w.leads {
		w.primaryEvents = w.primaryEvents.stillAsleep(view.Asleep)
	}
	view.Damaged, view.PrimaryEvents, view.PrimaryMarks = w.damaged, w.primaryEvents.Names, w.primaryEvents.Marks
	if w.view != nil && !(slices.Equal(view.Events, w.view.Events) && view.EventMarks.Equal(w.view.EventMarks)) {
		w.cfg.Hurry() // a switchover reads the view first, and ends before the next regular heartbeat
	}
	w.view = &view
	return &view, nil
}

// eventsToWake returns the events that the keepers want enabled here.
func eventsToWake(grants []api.Grant, address string) primaryEvents {
	for _, g := range grants {
		if g.Open && g.Site.Writes() && g.Primary.Address == address {
			return primaryEvents{g.Events, g.EventMarks}
		}
	}
	return primaryEvents{}
}

// wakeEvents enables the granted events and returns the pause until the next check. An event stays owed after the keepers
// have stopped naming it, because they forget it when the old primary is rebuilt or removed.
func (w *Watcher) wakeEvents(ctx context.Context) time.Duration {
	w.mu.Lock()
	if !w.leads {
		w.owed, w.inherited = primaryEvents{}, false
	}
	due := w.owed.with(w.events)
	w.mu.Unlock()
	if len(due.Names) == 0 {
		w.cfg.Alarms.SetWarning(finding.EventsDisabled, "")
		return viewEvery
	}
	limited, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	switch err := w.enable(limited, due); {
	case err == nil:
		w.owed = primaryEvents{}
		w.cfg.Alarms.SetWarning(finding.EventsDisabled, "")
	case errors.Is(err, mysql.ErrEventsAsleep):
		w.owed = due
		w.cfg.Alarms.SetWarning(finding.EventsDisabled, err.Error())
	case errors.Is(err, mysql.ErrFencedMeanwhile):
		return eventsAgain // a promotion is in flight
	case ctx.Err() == nil:
		w.cfg.Log.Warn("events of the old primary may still be disabled here", "error", err)
	}
	return viewEvery
}

// enable enables those of the old primary's events that nobody may have disabled.
func (w *Watcher) enable(ctx context.Context, due primaryEvents) error {
	names, altered := due.Names, []string(nil)
	if len(due.Marks.Altered) > 0 {
		here, err := w.ReadView(ctx) // the last reading may predate the end of the relay log
		if err != nil {
			return err
		}
		names, altered = due.splitAltered(here)
	}
	if len(names) > 0 && !w.inherited && w.cfg.InheritScheduler != nil {
		if err := w.cfg.InheritScheduler(ctx, w.cfg.Lease, due.Marks.SchedulerStopped); err != nil {
			return err
		}
		w.inherited = true // from now on a person's SET GLOBAL event_scheduler holds
	}
	woken, err := w.cfg.Database.WakeEvents(ctx, w.cfg.Lease, names)
	if len(woken) > 0 {
		w.cfg.Log.Info("enabled the old primary's events", "events", strings.Join(woken, ", "), "scheduler_stays_off", due.Marks.SchedulerStopped)
	}
	if err == nil && len(altered) > 0 {
		err = fmt.Errorf("%w: %s: an ALTER EVENT just before the switch may have been a DISABLE", mysql.ErrEventsAsleep, strings.Join(altered, ", "))
	}
	return err
}
