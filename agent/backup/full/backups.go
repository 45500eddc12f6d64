package full

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/internal/retry"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/fullcopy"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrBusy means that the agent is taking another backup.
var ErrBusy = errors.New("a full backup is already running")

const (
	rememberedIDs = 16
	// patience is how long a backup waits for a storage that fails or throttles. During its locks, lockedStall applies.
	patience = 2 * time.Minute
)

// Config connects Backups to an agent. Only the durations, Scratch, Keys, Unfiltered, Archived, Stored and Registry may be zero.
type Config struct {
	Server  *mysql.Server
	Login   mariabackup.Login
	Storage store.Store
	Keys    *crypt.Keys
	Dir     string // holds the last task's report
	Scratch string // has room for a copy of a MySQL server; empty: the parent of its data directory

	// Group names the server's host group. primary means that a keeper has just confirmed this server as the primary.
	Group func() (name string, primary bool, err error)
	// Lend permits a copy of the server. Its context ends when the copy must give way.
	Lend   func(context.Context) (context.Context, func(), error)
	Report func(api.TaskReport) // must not block
	// Unfiltered refuses a server whose copy would be incomplete.
	Unfiltered func(context.Context) error
	// Archived returns the time before which continuous mode has archived everything; zero without that mode.
	Archived func() time.Time
	// Stored returns the GTID state that continuous mode has archived; empty without that mode.
	Stored func() string

	Every, Offset time.Duration // a backup is due at each multiple of Every, plus Offset; 0: no schedule
	Retention     time.Duration // how far back restores stay possible; 0: no backup expires

	Logger   hclog.Logger
	Registry prometheus.Registerer

	// Follows reports whether the group is a standby. It may be nil.
	Follows func() bool
}

// Backups takes one server's full backups, one at a time.
type Backups struct {
	cfg     Config
	orders  chan order
	cleanup chan backup.Archive
	auditor auditor
	expiry  expiry

	newest, inProgress prometheus.Gauge
	failures           prometheus.Counter

	mu     sync.Mutex
	busy   bool
	ids    []string // of recent tasks
	cancel func()   // of the newest
}

// New checks cfg, and reports the outcome of the last task before a restart.
func New(cfg Config) (*Backups, error) {
	switch {
	case cfg.Every != 0 && cfg.Every < time.Second:
		return nil, fmt.Errorf("--backup-every %s: want 0, or at least 1s", cfg.Every)
	case cfg.Offset < 0 || cfg.Offset > 0 && cfg.Offset >= cfg.Every:
		return nil, fmt.Errorf("--backup-offset %s: want at least 0, and less than --backup-every", cfg.Offset)
	case cfg.Retention < 0:
		return nil, fmt.Errorf("--backup-retention %s: want at least 0", cfg.Retention)
	}
	if cfg.Unfiltered == nil {
		cfg.Unfiltered = func(context.Context) error { return nil }
	}
	metrics := promauto.With(cfg.Registry)
	b := &Backups{
		cfg: cfg, orders: make(chan order, 1), cleanup: make(chan backup.Archive, 1), auditor: auditor{every: cfg.Every},
		inProgress: metrics.NewGauge(prometheus.GaugeOpts{Name: "zero_backup_full_in_progress", Help: "1 while this agent takes a full backup."}),
		failures:   metrics.NewCounter(prometheus.CounterOpts{Name: "zero_backup_full_failures_total", Help: "Full backups and expiries that failed."}),
	}
	if cfg.Every > 0 {
		b.newest = metrics.NewGauge(prometheus.GaugeOpts{Name: "zero_backup_full_newest_timestamp_seconds", Help: "End of the host group's newest full backup; 0 if none is known."})
		metrics.NewGauge(prometheus.GaugeOpts{Name: "zero_backup_full_interval_seconds", Help: "Time between scheduled full backups."}).Set(cfg.Every.Seconds())
	}
	var last api.TaskReport
	if found, err := statefile.FullBackup.In(cfg.Dir).Read(&last); err != nil {
		cfg.Logger.Warn("the outcome of the last full backup is unknown", "error", err)
	} else if found {
		if last.State == api.TaskRunning {
			last.State, last.Error = api.TaskFailed, "the agent stopped during the backup"
		}
		b.ids = []string{last.ID}
		cfg.Report(last)
	}
	return b, nil
}

// Start begins a backup as the task id, and returns at once. A repeated id starts nothing.
func (b *Backups) Start(id string) error { return b.start(id, time.Time{}) }

func (b *Backups) start(id string, slot time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case slices.Contains(b.ids, id):
		return nil
	case b.busy:
		return ErrBusy
	}
	b.busy, b.ids = true, append(b.ids[max(0, len(b.ids)-rememberedIDs):], id)
	o := order{id: id, slot: slot}
	o.wanted, b.cancel = context.WithCancel(context.Background())
	b.orders <- o
	return nil
}

func (b *Backups) running() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.busy
}

// Run does all work until ctx ends.
func (b *Backups) Run(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { b.markPrimary(ctx) })
	loops.Go(func() { b.clean(ctx) })
	loops.Go(func() { b.watch(ctx) })
	if b.cfg.Every > 0 {
		loops.Go(func() { b.schedule(ctx) })
	}
	warn := b.warnOnce(ctx, "a local copy of the server takes disk space")
	for {
		var again <-chan time.Time
		err := b.removeLeftover(ctx)
		warn(err)
		if err != nil {
			again = time.After(leftoverPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-again:
		case o := <-b.orders:
			b.perform(ctx, o)
		}
	}
}

func (b *Backups) perform(ctx context.Context, o order) {
	task := api.TaskReport{ID: o.id, Kind: api.TaskBackup, State: api.TaskRunning, Phase: phaseCopy}
	b.inProgress.Set(1)
	b.record(task)
	switch err := b.take(ctx, o, &task); {
	case err != nil && o.wanted.Err() != nil && task.Phase != phaseManifest:
		task.State = api.TaskCancelled
		b.cfg.Logger.Info("the full backup was cancelled", "task", o.id, "phase", task.Phase, "ended", err)
	case err != nil:
		task.State, task.Error = api.TaskFailed, err.Error()
		b.failures.Inc()
		b.cfg.Logger.Error("the full backup failed", "task", o.id, "phase", task.Phase, "error", err)
	default:
		task.State, task.Phase = api.TaskDone, ""
		b.cfg.Logger.Info("took a full backup", "backup", task.Location, "position", task.Position)
	}
	b.inProgress.Set(0)
	b.mu.Lock()
	b.busy = false
	b.mu.Unlock()
	b.record(task)
}

// record reports a task. A host with a failing disk needs its backup, so the journal is optional.
func (b *Backups) record(task api.TaskReport) {
	if err := statefile.FullBackup.In(b.cfg.Dir).Write(task); err != nil {
		b.cfg.Logger.Warn("a restart may forget this full backup's outcome", "error", err)
	}
	b.cfg.Report(task)
}

func (b *Backups) archive() (a backup.Archive, primary bool, err error) {
	group, primary, err := b.cfg.Group()
	return backup.Archive{Store: b.cfg.Storage, Group: group, Keys: b.cfg.Keys}, primary, err
}

func newID() string { return time.Now().UTC().Format("20060102T150405Z-") + rand.Text()[:6] }

// take cleans up with ctx, which outlasts a cancellation.
func (b *Backups) take(ctx context.Context, o order, task *api.TaskReport) error {
	copying, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(o.wanted, stop)()
	a, _, err := b.archive()
	if err != nil {
		return err
	}
	if err := b.cfg.Unfiltered(ctx); err != nil {
		return err
	}
	waiting := a
	waiting.Store = retry.NewStore(a.Store, patience)
	if err := waiting.Admit(copying); err != nil {
		return err
	}
	release, err := b.hold(ctx, waiting)
	if err != nil {
		return err
	}
	defer release()
	defer b.skipIfCancelled(ctx, a, o)
	var m Manifest
	err = fullcopy.Repeat(copying, b.cfg.Logger, func() (traceless bool, err error) {
		// Each attempt has an id of its own, because a cancelled upload may still arrive.
		m = Manifest{Format: format, ID: newID(), Server: b.cfg.Server.Address(), Started: time.Now().UTC()}
		if err = b.create(copying, waiting, &m, task); err == nil {
			return false, nil
		}
		if task.Phase == phaseManifest { // the manifest may still arrive, and then needs its parts
			return false, fmt.Errorf("backup %s exists only if \"zeroctl backup list\" shows it: %w", m.ID, err)
		}
		left := remove(ctx, a, m.ID)
		if left != nil {
			b.cfg.Logger.Warn("the parts of a failed backup stay until a later backup removes them", "backup", m.ID, "error", left)
		}
		return left == nil, err
	})
	if err != nil {
		return err
	}
	task.Location = m.ID + " in " + a.Store.String()
	select {
	case b.cleanup <- a:
	default: // a cleanup is already due
	}
	return nil
}

// warnOnce returns a function that logs the first error after a success. A filter lasts, so its refusal is logged
// after another error too.
func (b *Backups) warnOnce(ctx context.Context, message string) func(error) {
	var last error
	return func(err error) {
		news := last == nil || errors.Is(err, mysql.ErrFiltered) && !errors.Is(last, mysql.ErrFiltered)
		if err != nil && news && ctx.Err() == nil {
			b.cfg.Logger.Warn(message, "error", err)
		}
		last = err
	}
}
