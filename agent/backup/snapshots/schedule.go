package snapshots

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	step       = time.Second
	lookEvery  = 5 * time.Second  // at the keepers' configuration
	standBy    = 30 * time.Second // a replica leaves a due snapshot to the primary for this long
	patience   = time.Minute      // until a due snapshot is a finding
	retryMost  = 30 * time.Second
	roundLimit = 10 * time.Minute // without progress
	// maxSkew is how far another agent's clock may be ahead. A snapshot from further in the future satisfies no schedule.
	maxSkew = time.Minute
)

// Config connects a Schedule to its agent. Only Keys is optional.
type Config struct {
	Keepers *transport.Client // of an operator, or of an agent with a certificate; not the link that carries heartbeats
	Storage store.Store
	Keys    *crypt.Keys
	Dir     string // the agent's data directory
	Group   func() (name string, primary bool, err error)
	Alarm   func(text string) // an empty text ends the alarm

	Every time.Duration // between two snapshots
	Keep  int           // snapshots that stay, at least 1

	Logger   hclog.Logger
	Registry prometheus.Registerer
}

// Schedule stores a snapshot when the newest one is too old, or lacks the live configuration.
// Every agent of a host group may run one, and the storage tells each what the others have done.
type Schedule struct {
	cfg    Config
	source source
	now    func() time.Time

	failures prometheus.Counter
	last     prometheus.Gauge

	// Only round uses these.
	group   string
	newest  Manifest  // as the storage last showed it
	noticed time.Time // when a snapshot became due; zero: none is
	retry   wait.Backoff

	mu      sync.Mutex
	began   time.Time // of the work on a due snapshot; zero: there is none
	failure error     // of the last attempt
}

// New registers the schedule's metrics.
func New(cfg Config) *Schedule {
	with := promauto.With(cfg.Registry)
	s := &Schedule{cfg: cfg, source: keepers{cfg.Keepers}, now: time.Now, retry: wait.Backoff{Min: step, Max: retryMost}}
	s.failures = with.NewCounter(prometheus.CounterOpts{
		Name: "zero_backup_keepers_failures_total", Help: "Failed attempts to store or expire snapshots of the keepers.",
	})
	s.last = with.NewGauge(prometheus.GaugeOpts{
		Name: "zero_backup_keepers_last_success_timestamp_seconds", Help: "Time of the newest snapshot of the keepers that this agent has seen in the storage.",
	})
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "zero_backup_keepers_overdue_seconds", Help: "How long this agent has tried to store a due snapshot of the keepers.",
	}, func() float64 { late, _ := s.overdue(); return late.Seconds() })
	return s
}

// Run follows the schedule until ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { // apart from the rounds, which a dead mount can block for good
		for wait.Sleep(ctx, step) {
			s.cfg.Alarm(s.alarm())
		}
	})
	for pause := step; wait.Sleep(ctx, pause); {
		pause = s.round(ctx)
	}
}

// round stores a snapshot if one is due, and returns the pause before the next round.
func (s *Schedule) round(ctx context.Context) time.Duration {
	group, primary, err := s.cfg.Group()
	if err != nil { // the server is in no group, or is being cloned
		s.noteNothingDue(Manifest{})
		return step
	}
	if group != s.group {
		s.group, s.newest = group, Manifest{}
	}
	look := min(lookEvery, s.cfg.Every)
	if !primary {
		look = standBy
	}
	l, err := s.source.live(ctx, group)
	if s.recent(s.newest) && (err != nil || l.heldBy(s.newest)) {
		s.noteNothingDue(s.newest)
		return look
	}
	if s.noticed.IsZero() {
		s.noticed = s.now()
	}
	if !primary && s.now().Sub(s.noticed) < standBy {
		return lookEvery // the server may be about to become the primary
	}
	s.begin()
	if err != nil {
		s.fail(ctx, err)
		return lookEvery
	}
	newest, err := s.store(ctx, l)
	if err != nil {
		s.fail(ctx, err)
		return wait.Jitter(s.retry.Next())
	}
	s.noteNothingDue(newest)
	return look
}

func (s *Schedule) recent(m Manifest) bool { return s.now().Sub(m.Time) < s.cfg.Every }

// store uploads a snapshot unless another agent has done so, and deletes the cluster's old snapshots. It returns the newest.
func (s *Schedule) store(ctx context.Context, l live) (newest Manifest, err error) {
	ctx, cancel := progress.Watch(ctx, roundLimit)
	defer cancel()
	a := backup.Archive{Store: s.cfg.Storage, Group: s.group, Keys: s.cfg.Keys}
	objects, err := a.Store.List(ctx, path.Join(root(a), store.Name(l.clusterID)))
	if err != nil {
		return newest, err
	}
	entries := slices.DeleteFunc(complete(objects), func(e Entry) bool { return e.Time.Sub(s.now()) > maxSkew })
	if len(entries) > 0 {
		if newest, err = entries[len(entries)-1].Manifest(ctx, a); err != nil && !history.Damaged(err) {
			return newest, err
		}
	}
	keep := s.cfg.Keep
	if !s.recent(newest) || !l.heldBy(newest) {
		if newest, err = upload(ctx, a, s.source, l, s.cfg.Dir, s.now()); err != nil {
			// The remains of failed uploads must not pile up either.
			return newest, errors.Join(err, expire(ctx, a.Store, objects, complete(objects), s.now()))
		}
		s.cfg.Logger.Debug("stored a snapshot of the keepers", "id", newest.ID, "index", newest.Index, "configuration", newest.ConfigID)
		keep--
	}
	s.last.Set(float64(newest.Time.Unix()))
	return newest, expire(ctx, a.Store, objects, entries[max(0, len(entries)-keep):], s.now())
}

func (s *Schedule) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		s.began = s.now()
	}
}

func (s *Schedule) fail(ctx context.Context, err error) {
	if ctx.Err() != nil { // the agent stops
		return
	}
	s.failures.Inc()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.cfg.Logger.Warn("cannot store a snapshot of the keepers yet", "error", err)
	}
	s.failure = err
}

// noteNothingDue notes that nothing is due.
func (s *Schedule) noteNothingDue(newest Manifest) {
	s.newest, s.noticed = newest, time.Time{}
	s.retry.Reset()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began, s.failure = time.Time{}, nil
}

// overdue returns how long the work on a due snapshot has lasted, and its last error.
func (s *Schedule) overdue() (time.Duration, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return 0, nil
	}
	return s.now().Sub(s.began), s.failure
}

func (s *Schedule) alarm() string {
	switch late, err := s.overdue(); {
	case late < patience:
		return ""
	case err != nil:
		return fmt.Sprintf("the snapshots of the keepers in %s fail: %v", s.cfg.Storage, err)
	}
	return fmt.Sprintf("a snapshot of the keepers is overdue: its upload to %s has not ended", s.cfg.Storage)
}
