package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// The refusals of Backup and Flush.
var (
	ErrBusy      = errors.New("another binlog backup or flush is running")
	ErrBadID     = errors.New("a backup id has 1 to 128 bytes; a byte other than a letter, digit, dot, hyphen or underscore counts as three")
	ErrIDTaken   = errors.New("the backup id is used for something else")
	ErrNoStorage = errors.New("no backup storage is configured: set --backup-storage, or run `zeroctl backup enable`")
	ErrNotNow    = errors.New("the binary logs are not available now")
)

const maxID = 128

// Config connects Binlogs to its agent. Storage, Keys, Logger, Registry, Report, Unfiltered, Guard, Gap and Expires may be nil.
type Config struct {
	Server *mysql.Server
	// Group names the host group. An error, as during a clone, stops all work.
	Group func() (string, error)
	// Switching reports an open switch, which a flush or a purge could delay.
	Switching func() bool
	// Needs returns the position of every other datasource of the group.
	Needs func(context.Context) ([]api.BinlogNeed, error)
	// Report receives each job's phases and outcome. It must not block.
	Report func(Job)
	// Unfiltered refuses a server whose binary log is incomplete.
	Unfiltered func(context.Context) error
	// Guard wraps the storage that a request names, so that it refuses writes to another cluster's archive.
	Guard func(store.Store) store.Store
	// Gap is called when the archive of this server may have got a gap. It must not block.
	Gap func()
	// Expires reports whether to apply the server's own expiry now, if the server waits for replicas to do so.
	Expires func() bool

	Storage    store.Store
	Keys       *crypt.Keys // also for the storage that a request names
	Continuous bool
	Retention  time.Duration // a file stays at least this long after its last write
	PurgeAfter time.Duration // age at which a schedule purges the files that Storage has; 0: no schedule
	Dir        string        // the agent's data directory

	Logger   hclog.Logger
	Registry prometheus.Registerer
}

// Job describes a backup or a flush. It holds no secret.
type Job struct {
	ID      string    `json:"id,omitempty"` // empty for a flush
	Storage string    `json:"storage,omitempty"`
	Phase   string    `json:"phase"` // the current phase, the phase that failed, or "done"
	Running bool      `json:"running,omitempty"`
	Error   string    `json:"error,omitempty"`
	Started time.Time `json:"started,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`

	Files    int    `json:"files"`  // in the backup so far
	Bytes    int64  `json:"bytes"`  // before compression
	Stored   int64  `json:"stored"` // after compression
	LastGTID string `json:"lastGtid,omitempty"`

	Purged int    `json:"purged"`         // files
	Kept   string `json:"kept,omitempty"` // why the purge stopped at a closed file
}

// Status describes the running or last job, and continuous mode.
type Status struct {
	Job        Job
	Continuous bool
	Archived   string        // a GTID state
	Lag        time.Duration // every older transaction is archived
	Error      string        // of continuous mode
}

// Binlogs runs one job at a time, and continuous mode beside it.
type Binlogs struct {
	host       *host
	saved      *savedState
	continuous *continuous // nil if off
	queue      chan *job
	stopped    chan struct{}
	successor  atomic.Pointer[Binlogs]

	schedule, expiry purgeOutcome

	mu   sync.Mutex
	last *job
}

// New reads the last job's record. Nothing runs before Run.
func New(cfg Config) (*Binlogs, error) {
	switch {
	case cfg.Continuous && cfg.Storage == nil:
		return nil, fmt.Errorf("continuous binlog backup: %w", ErrNoStorage)
	case cfg.Retention < 0:
		return nil, fmt.Errorf("the binlog retention %v is negative", cfg.Retention)
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	if cfg.Report == nil {
		cfg.Report = func(Job) {}
	}
	if cfg.Unfiltered == nil {
		cfg.Unfiltered = func(context.Context) error { return nil }
	}
	b := &Binlogs{
		host:  &host{Config: cfg, files: cfg.Server.BinlogFiles(), metrics: newMetrics(cfg.Registry)},
		saved: readSavedState(cfg.Dir, cfg.Logger), queue: make(chan *job, 1), stopped: make(chan struct{}),
	}
	cfg.Server.BeforeReset(b.host.hold)
	b.last = &job{state: b.saved.Job}
	if cfg.Continuous {
		b.continuous = &continuous{host: b.host, asOf: time.Now()}
		b.continuous.register(cfg.Registry)
	}
	return b, nil
}

// Redirect passes later calls of Backup, Flush, Status, Secure and Archive on to next, which has newer settings.
func (b *Binlogs) Redirect(next *Binlogs) { b.successor.Store(next) }

func (b *Binlogs) current() *Binlogs { return cmp.Or(b.successor.Load(), b) }

// Run does all work until ctx ends. Call it once.
func (b *Binlogs) Run(ctx context.Context) {
	defer close(b.stopped)
	if b.saved.Job.Phase != "" {
		b.host.Report(b.saved.Job)
	}
	if b.host.Storage != nil && !b.saved.HadStorage {
		b.saved.HadStorage = true
		if err := b.saved.write(); err != nil {
			b.host.Logger.Warn("cannot record that a backup storage is configured", "error", err)
		}
	}
	var background sync.WaitGroup
	defer background.Wait()
	if b.continuous != nil {
		background.Go(func() { b.continuous.run(ctx) })
	}
	if b.host.Storage != nil {
		background.Go(func() { b.host.drainHeld(ctx) })
	} else {
		background.Go(func() { b.host.expireHeld(ctx) })
	}
	if b.host.Storage != nil && b.host.PurgeAfter > 0 {
		background.Go(func() { b.purgeOnSchedule(ctx) })
	}
	if b.host.Expires != nil {
		background.Go(func() { b.expireForReplica(ctx) })
	}
	for {
		select {
		case j := <-b.queue:
			j.run(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Backup closes the current file, archives and verifies all closed files, writes the manifest of id, and then purges.
// A nil to means the configured storage. The job outlives ctx. A repeated id joins the running job, or returns the
// stored outcome.
func (b *Binlogs) Backup(ctx context.Context, id string, to *store.Config) (Job, error) {
	if id == "" || len(store.Name(id)) > maxID {
		return Job{}, ErrBadID
	}
	b = b.current()
	storage := b.host.Storage
	if to != nil {
		var err error
		if storage, err = store.Open(*to); err != nil {
			return Job{}, err
		}
		if b.host.Guard != nil {
			storage = b.host.Guard(storage)
		}
	}
	if storage == nil {
		return Job{}, ErrNoStorage
	}
	return b.await(ctx, Job{ID: id, Storage: storage.String()}, func(ctx context.Context, j *job) error {
		if to != nil {
			defer storage.Close()
		}
		return j.backup(ctx, id, storage)
	})
}

// Flush closes the current file. With purge it removes the files that the guards allow. A kept file is no error.
func (b *Binlogs) Flush(ctx context.Context, purge bool) (Job, error) {
	return b.current().await(ctx, Job{}, func(ctx context.Context, j *job) error {
		if err := j.flush(ctx); err != nil || !purge {
			return err
		}
		paths, err := j.settledFiles(ctx)
		if err != nil {
			return err
		}
		return j.purge(ctx, paths, nil)
	})
}

// await starts or joins a job, and waits for its end.
func (b *Binlogs) await(ctx context.Context, want Job, work func(context.Context, *job) error) (Job, error) {
	j, err := b.start(want, work)
	if err != nil {
		return Job{}, err
	}
	select {
	case <-j.done:
		err = j.err
	case <-b.stopped:
		err = fmt.Errorf("%w: the agent is stopping", ErrNotNow)
	case <-ctx.Done():
		err = fmt.Errorf("the job continues: %w", ctx.Err())
	}
	return j.status(), err
}

func (b *Binlogs) start(want Job, work func(context.Context, *job) error) (*job, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := b.last.status(); now.Running {
		if want.ID != "" && now.ID == want.ID && now.Storage == want.Storage {
			return b.last, nil
		}
		return nil, fmt.Errorf("%w, in phase %s", ErrBusy, now.Phase)
	}
	want.Running, want.Phase, want.Started = true, phaseCheck, time.Now().UTC()
	b.last = &job{host: b.host, saved: b.saved, continuous: b.continuous, work: work, state: want, done: make(chan struct{}), verified: map[string]string{}}
	b.queue <- b.last // empty, because the last job has ended
	return b.last, nil
}

// Status does no I/O.
func (b *Binlogs) Status() (s Status) {
	b = b.current()
	if b.continuous != nil {
		s = b.continuous.status()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s.Job = b.last.status()
	return s
}
