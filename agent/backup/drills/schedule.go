package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/internal/claim"
	"github.com/zerokeeper/zero/agent/backup/internal/retry"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// A short Config.Every shortens the first three times.
const (
	pollInterval = 30 * time.Second
	primaryDelay = 5 * time.Minute // lets a replica go first
	retryDelay   = time.Hour       // after this host could not finish a drill
	overdueAfter = 10 * time.Minute
	longestStall = 72 * time.Hour // of a drill
	roleInterval = 500 * time.Millisecond
)

var errGaveWay = errors.New("the restore test gave way to other work")

// Config connects a Schedule to its agent. Only Keys, Checksums, Every, Offset and Reserve may be zero.
type Config struct {
	Storage store.Store
	Keys    *crypt.Keys
	Server  string // the address of the agent's server

	// Group names the server's host group. primary means that a keeper has just confirmed this server as the primary.
	Group func() (name string, primary bool, err error)
	// Writable tells a primary also while no keeper answers.
	Writable func(context.Context) (bool, error)
	// Checksums reads those of the live primary, for at most limit. It is nil without a continuous archive.
	Checksums func(ctx context.Context, limit time.Duration) (*restore.Checksums, error)

	Every, Offset time.Duration // a drill is due at each multiple of Every, plus Offset; 0: the agent only reports results
	Dir           string        // scratch space; the drills use and empty one directory below it
	Reserve       int64         // bytes that stay free there; 0: a tenth of the disk, and at least 1 GiB
	Args          []string      // make this program call Serve

	Logger hclog.Logger
}

// Schedule runs one agent's share of its group's drills.
type Schedule struct {
	cfg   Config
	drill func(ctx context.Context, group string) outcome

	due     time.Time // since when this agent knows that a drill is due
	retry   time.Time // before which this agent leaves the drill to others
	trouble string    // why it does

	mu     sync.Mutex
	known  record
	since  time.Time // when this agent first saw something to drill
	unable string
}

// New starts nothing.
func New(cfg Config) *Schedule { return &Schedule{cfg: cfg, drill: cfg.spawn} }

// Report returns what this agent knows of the group's drills. It waits for no I/O.
func (s *Schedule) Report() api.Drills {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, passed := s.known.Last, s.known.Passed
	report := api.Drills{Scheduled: s.cfg.Every > 0, Unable: s.unable, Server: last.Server, Error: last.Error, Position: passed.Position, Rows: passed.Rows}
	if !last.Ended.IsZero() {
		report.EndedMS = last.Ended.UnixMilli()
	}
	if !passed.Ended.IsZero() {
		report.ProvenMS = passed.Point.UnixMilli()
	}
	if since := cmp.Or(last.Ended, s.known.Since, s.since); report.Scheduled && !since.IsZero() && time.Since(since) > max(2*s.cfg.Every, overdueAfter) {
		report.OverdueMS = time.Since(since).Milliseconds()
	}
	return report
}

// Run does all work until ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	s.cfg.clear() // a killed agent leaves its drill's files behind
	if s.cfg.Every == 0 {
		s.watch(ctx)
		return
	}
	var last string
	// Two claims that meet both withdraw. The random wait parts them.
	for poll := min(pollInterval, s.cfg.Every/8); wait.Sleep(ctx, poll/2+rand.N(poll)); {
		err := s.round(ctx)
		if err != nil && err.Error() != last && ctx.Err() == nil {
			s.cfg.Logger.Warn("cannot follow the schedule of restore tests", "error", err)
		}
		last = fmt.Sprint(err)
	}
}

func (s *Schedule) round(ctx context.Context) error {
	group, primary, err := s.cfg.Group()
	if err != nil {
		return nil // the server is in no group yet, or is being rebuilt
	}
	a := backup.Archive{Store: s.cfg.Storage, Group: group, Keys: s.cfg.Keys}
	if _, mine, err := s.look(ctx, a); err != nil || !mine {
		return err
	}
	if !primary {
		if primary, err = s.cfg.Writable(ctx); err != nil {
			return err
		}
	}
	if primary && time.Since(s.due) < min(primaryDelay, s.cfg.Every/2) {
		return nil
	}
	c := claim.New(a.Store, dir(a)+"/claims", s.cfg.Server)
	var newest string
	won, err := c.Alone(ctx)
	if won {
		newest, won, err = s.look(ctx, a) // another agent may have just finished
	}
	if !won {
		return errors.Join(err, c.Withdraw(ctx))
	}
	release, err := c.Keep(ctx, func(error) {}) // the drill reports a storage that stays away
	if err != nil {
		return err
	}
	defer release()
	return s.perform(ctx, a, newest, primary)
}

// look reads the record. It returns the id of the newest full backup, and whether a drill is due that this agent can run.
func (s *Schedule) look(ctx context.Context, a backup.Archive) (newest string, mine bool, _ error) {
	known, err := readRecord(ctx, a)
	if err != nil {
		return "", false, err
	}
	m, err := full.Newest(ctx, a)
	if err != nil {
		return "", false, err
	}
	now := time.Now()
	due := known.due(now.Add(-s.cfg.Offset).Truncate(s.cfg.Every).Add(s.cfg.Offset), m.ID)
	if !known.Last.Ended.Equal(s.known.Last.Ended) {
		s.due = now // after a drill that ran into this slot, a replica goes first again
	}
	s.due = cmp.Or(s.due, now)
	if !due {
		s.due, s.retry, s.trouble = time.Time{}, time.Time{}, ""
	}
	keyless := a.Keys.Reads(m.Recipients)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known, s.since, s.unable = known, cmp.Or(s.since, s.due), s.trouble
	if keyless != nil {
		s.unable = keyless.Error()
	}
	return m.ID, due && keyless == nil && !now.Before(s.retry), nil
}

// perform runs a drill, and records its result. A drill that this host could not finish has no result, and stays due.
func (s *Schedule) perform(ctx context.Context, a backup.Archive, newest string, primary bool) error {
	last, known := result{Server: s.cfg.Server, Started: time.Now().UTC(), Newest: newest}, s.known
	storage := retry.NewStore(a.Store, restore.DefaultPatience)
	if known.Since.IsZero() {
		known.Since = last.Started
		if err := store.PutJSON(ctx, storage, recordKey(a), known); err != nil {
			return err
		}
	}
	s.cfg.Logger.Info("a restore test begins", "group", a.Group)
	out, interrupted := s.attend(ctx, a.Group, primary)
	encrypted := a.Keys.Recipients() != "" || a.Keys.Identities() != ""
	switch {
	case interrupted != nil:
		s.cfg.Logger.Info("the restore test was stopped, and stays due", "reason", interrupted)
		return nil
	case out.Unable:
		s.cfg.Logger.Warn("this host cannot finish the restore test, so another agent may", "error", out.Error)
		s.retry, s.trouble = time.Now().Add(min(retryDelay, s.cfg.Every)), brief(out.Error)
		return nil
	case out.Error != "":
		s.cfg.Logger.Error("the restore test failed", "phase", out.Phase, "error", out.Error)
		last.Error = brief(out.Error)
		if encrypted { // the error may quote names and rows
			last.Error = "the archive is encrypted, so only that agent's log has the error"
		}
	default:
		s.cfg.Logger.Info("the restore test passed", "backup", out.Backup, "position", out.Position, "tables", out.Tables, "rows", out.rows(true), "warnings", out.Warnings)
		last.Rows = brief("from backup " + out.Backup + ", " + out.rows(!encrypted))
		last.Backup, last.Position, last.Point = out.Backup, out.Position, out.Point
	}
	last.Ended, s.due, s.trouble = time.Now().UTC(), time.Time{}, ""
	known = known.with(last)
	s.mu.Lock()
	s.known, s.unable = known, ""
	s.mu.Unlock()
	a.Store = storage
	if out.OtherRows { // first, so that the drill stays due if this fails
		if err := full.RecordDoubt(ctx, a, out.Backup, api.DoubtDrill); err != nil {
			return err
		}
	}
	return store.PutJSON(ctx, storage, recordKey(a), known)
}

// attend runs the drill, and interrupts it when a clone or a new primary needs the host.
func (s *Schedule) attend(ctx context.Context, group string, primary bool) (_ outcome, interrupted error) {
	ctx, stop := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop(nil)
	watcher.Go(func() {
		for wait.Sleep(ctx, roleInterval) {
			if _, promoted, err := s.cfg.Group(); err != nil {
				stop(fmt.Errorf("%w: %w", errGaveWay, err))
			} else if promoted && !primary {
				stop(fmt.Errorf("%w: the server has become the primary", errGaveWay))
			}
		}
	})
	out := s.drill(ctx, group)
	if ctx.Err() != nil {
		s.due = time.Time{} // a new primary lets the replicas go first
	}
	return out, context.Cause(ctx)
}

// brief bounds an error for the record and the heartbeats.
func brief(text string) string { return fmt.Sprintf("%.500s", text) }
