package upstream

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	answerWithin = time.Second // an order waits so long for the file
	saveTimeout  = 12 * time.Hour
)

// Saver writes a frozen primary's extra transactions to a file (R50). The work outlasts the order that begins it.
type Saver struct {
	cfg  Config
	jobs chan *saving

	mu      sync.Mutex
	current *saving // until an order has got its outcome
}

// saving is the work on one file.
type saving struct {
	shared, extra gtid.Set // as common and beyond return them
	done          chan struct{}
	file          string
	err           error
}

// describe names the extra transactions for a person. A MySQL set shows its ranges, but MariaDB's has only the last GTIDs.
func (j *saving) describe() string {
	last := j.extra.Position()
	if n := last.Minus(j.shared).Count(); last.IsMariaDB() && n > 1 {
		return fmt.Sprintf("%d transactions up to %s", n, last)
	}
	return j.extra.String()
}

// NewSaver returns a Saver that works once Run does.
func NewSaver(cfg Config) *Saver { return &Saver{cfg: cfg, jobs: make(chan *saving, 1)} }

// Run works until ctx ends.
func (s *Saver) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case job := <-s.jobs:
			limited, cancel := context.WithTimeout(ctx, saveTimeout)
			job.file, job.err = job.write(limited, s.cfg)
			cancel()
			close(job.done)
		}
	}
}

// Save serves api.SiteSaveExtra.
func (s *Saver) Save(ctx context.Context, order site.ExtraOrder) (none site.Extra, _ error) {
	address := s.cfg.Database.Address()
	theirs, err := gtid.ParseState(order.Shared)
	if err != nil {
		return none, api.Errorf(api.BadRequest, "the other site's GTIDs: %v", err)
	}
	state, err := s.cfg.Database.State(ctx)
	if err != nil {
		return none, api.Errorf(api.NotReady, "%s cannot save its extra transactions: %v", address, err)
	}
	if scene := s.cfg.Scene(); scene.Group != order.HostGroup || scene.Role.Writes() || !state.ReadOnly || state.Empty {
		return none, api.Errorf(api.NotReady, "%s is not yet a read-only server with the data of %s, so its transactions are not final", address, order.HostGroup)
	}
	ours := state.Sets().Executed.Union(state.Sets().Logged)
	wanted := &saving{shared: common(ours, theirs), extra: beyond(ours, theirs), done: make(chan struct{})}
	if err := wanted.extra.Err(); err != nil {
		return none, api.Errorf(api.BadRequest, "compare the GTIDs of %s with the other site's: %v", address, err)
	}
	if wanted.extra.Empty() {
		return site.Extra{Done: true}, nil
	}
	answer := site.Extra{GTIDs: wanted.describe()}
	job := s.await(ctx, wanted)
	if job == nil || job.name() != wanted.name() {
		return answer, nil
	}
	if job.err != nil {
		return none, api.Errorf(api.TaskRefused, "%s has not saved its extra transactions (%.300s): %v", address, answer.GTIDs, job.err)
	}
	answer.Done, answer.File = true, job.file
	return answer, nil
}

// await begins wanted unless there is a job. It returns the job if that ends soon.
func (s *Saver) await(ctx context.Context, wanted *saving) *saving {
	s.mu.Lock()
	if s.current == nil {
		s.current = wanted
		s.jobs <- wanted // Run has taken every earlier job
	}
	job := s.current
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	select {
	case <-ctx.Done():
		return nil
	case <-job.done:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == job {
		s.current = nil
	}
	return job
}
