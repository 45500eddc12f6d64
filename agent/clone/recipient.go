package clone

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// Recipient clones into the local server, one clone at a time. It is safe for concurrent use.
type Recipient struct {
	metrics
	cfg     Config
	journal journal
	queue   chan *job       // holds the job that Run has not taken yet
	life    context.Context // of Run

	starting sync.Mutex // serializes Start, and guards stopped
	stopped  bool

	rewinding atomic.Bool // a Rewinder uses the server
	warnings  logLimiter
	outgrown  atomic.Int64 // the bytes at which the last copy ran out of room
	withheld  func()       // ends a suspension that has outlasted its clone; only Run uses it

	mu   sync.Mutex
	last *job // nil before this process's first clone
}

// job is one clone.
type job struct {
	id     string
	work   func(context.Context) error
	ctx    context.Context
	cancel context.CancelCauseFunc
	over   chan struct{}
	status Status // valid once over is closed
}

// Open reads the journal. Call Open before the agent runs: an unfinished swap suspends the agent until Run has undone it.
func Open(cfg Config) (*Recipient, error) {
	cfg.KeepOld = cmp.Or(cfg.KeepOld, DefaultKeepOld)
	cfg.Logger = cmp.Or(cfg.Logger, hclog.NewNullLogger())
	if cfg.Changed == nil {
		cfg.Changed = func() {}
	}
	if cfg.SetDeleted == nil {
		cfg.SetDeleted = func(bool) {}
	}
	r := &Recipient{cfg: cfg, queue: make(chan *job, 1), journal: journal{file: statefile.CloneJournal.In(cfg.StateDir)}}
	r.metrics = newMetrics(&r.journal)
	if _, err := r.journal.file.Read(&r.journal.now); err != nil {
		return nil, fmt.Errorf("read the clone's journal: %w", err)
	}
	cfg.SetDeleted(r.deleted())
	switch was := r.journal.read(); {
	case was.Swapping:
		resume, err := cfg.Host.Suspend(context.Background(), was.Status.ID, false)
		if err != nil {
			return nil, fmt.Errorf("undo the clone %s: %w", was.Status.ID, err)
		}
		// Somebody may have used the copy while no agent ran, so the copy is kept.
		r.enqueue(was.Status.ID, func(context.Context) error { return r.undo(errInterrupted, dirRejected, resume) })
	case was.Plugin != nil:
		resume, err := cfg.Host.Suspend(context.Background(), was.Status.ID, false)
		if err != nil {
			return nil, fmt.Errorf("continue the clone %s: %w", was.Status.ID, err)
		}
		r.enqueue(was.Status.ID, r.resumePlugin(resume))
	case was.Replaced:
		resume, err := cfg.Host.Suspend(context.Background(), was.Status.ID, false)
		if err != nil {
			return nil, fmt.Errorf("complete the clone %s: %w", was.Status.ID, err)
		}
		r.enqueue(was.Status.ID, func(context.Context) error { return r.suspended(resume, r.forgetOldData) })
	case was.Status.State == Running:
		r.enqueue(was.Status.ID, func(context.Context) error { return also(errInterrupted, r.endOrphanedCopy()) })
	}
	return r, nil
}

func (r *Recipient) enqueue(id string, work func(context.Context) error) {
	j := &job{id: id, work: work, over: make(chan struct{})}
	j.ctx, j.cancel = context.WithCancelCause(context.Background())
	r.cfg.Host.SetCloning(true)
	r.mu.Lock()
	r.last = j
	r.mu.Unlock()
	r.queue <- j
}

// Run does the clones and deletes expired data until ctx ends. The end of ctx interrupts a clone, and Run undoes it.
func (r *Recipient) Run(ctx context.Context) {
	r.life = ctx
	chores := time.NewTimer(0)
	defer chores.Stop()
	for ctx.Err() == nil {
		select {
		case j := <-r.queue:
			r.do(ctx, j)
		case <-chores.C:
			chores.Reset(r.tidy(ctx))
		case <-ctx.Done():
		}
	}
	r.starting.Lock()
	r.stopped = true
	r.starting.Unlock()
	if len(r.queue) > 0 {
		r.do(ctx, <-r.queue)
	}
}

// tidy deletes expired data and notes the server's paths and delay. It returns the time until its next call.
func (r *Recipient) tidy(ctx context.Context) time.Duration {
	r.forgetLate()
	r.cfg.SetDeleted(r.deleted())
	if err := r.journal.expire(time.Now().Add(-r.cfg.KeepOld)); err != nil {
		r.cfg.Logger.Warn("the data that a clone replaced cannot be deleted", "error", err)
	}
	has, err := r.cfg.Server.Contents(ctx)
	if err != nil {
		return 5 * time.Second // the agent reports a server that does not answer
	}
	if r.journal.read().Deleted && !r.deleted() { // an operator has restored the data
		if err := r.unmarkDeleted(); err != nil {
			r.cfg.Logger.Warn("the server's repair cannot be stored", "error", err)
		}
	}
	if !reflect.DeepEqual(has.Layout, r.journal.read().Layout) {
		if err := r.journal.write(func(rec *record) { rec.Layout = has.Layout }); err != nil {
			r.cfg.Logger.Warn("the server's paths cannot be stored", "error", err)
		}
	}
	if err := r.noteDelay(ctx); err != nil {
		r.cfg.Logger.Warn("the server's MASTER_DELAY cannot be stored", "error", err)
	}
	return min(time.Minute, max(time.Second, r.cfg.KeepOld))
}

// do runs a job and publishes its outcome.
func (r *Recipient) do(ctx context.Context, j *job) {
	defer context.AfterFunc(ctx, func() { j.cancel(errInterrupted) })()
	defer j.cancel(nil)
	err := j.work(j.ctx)
	if err != nil && j.ctx.Err() != nil {
		err = also(context.Cause(j.ctx), err)
	}
	rec := r.journal.read()
	unfinished := err != nil && ctx.Err() != nil && (rec.Swapping || rec.Plugin != nil || rec.Replaced) // the next agent goes on
	if !unfinished {
		r.conclude(err)
		r.cfg.Host.SetCloning(false)
	}
	j.status = r.journal.read().Status
	close(j.over)
	r.cfg.Changed()
}

// conclude deletes an unused copy and records the outcome, unless the swap has done so.
func (r *Recipient) conclude(err error) {
	if rec := r.journal.read(); rec.Status.State == Running {
		err = also(err, rec.Places.discard())
		if err := r.journal.writeOrRepeat(func(rec *record) { rec.end(err) }); err != nil {
			r.cfg.Logger.Warn("the clone's outcome cannot be stored", "error", err)
		}
	}
	s := r.journal.read().Status
	r.count(s)
	if s.State == Done {
		r.outgrown.Store(0)
		r.cfg.Logger.Info("the clone is done", "id", s.ID, "gtid", s.GTID, "old", s.OldDir)
	} else {
		r.cfg.Logger.Error("the clone did not complete", "id", s.ID, "phase", s.Phase, "error", s.Error)
	}
}

// Start checks a request and starts the clone, which outlives ctx. The ID of the last clone returns that clone's status.
// Errors wrap ErrBusy, ErrNotEmpty, ErrRefused or ErrBadRequest.
func (r *Recipient) Start(ctx context.Context, req Request) (Status, error) {
	req.ID = cmp.Or(req.ID, "clone-"+rand.Text()[:12])
	if err := req.validate(); err != nil {
		return Status{}, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	r.starting.Lock()
	defer r.starting.Unlock()
	switch s := r.Status(); {
	case s.ID == req.ID:
		return s, nil
	case s.State == Running:
		return Status{}, fmt.Errorf("%w: %s, in the phase %s", ErrBusy, s.ID, s.Phase)
	case r.journal.read().Replaced:
		return Status{}, fmt.Errorf("%w: %w", ErrRefused, errUnforgotten)
	case r.rewinding.Load():
		return Status{}, fmt.Errorf("%w: an in-place PITR of this server has not ended", ErrRefused)
	case r.stopped:
		return Status{}, fmt.Errorf("%w: the agent is stopping", ErrRefused)
	}
	p, err := r.check(ctx, req)
	if err != nil {
		return Status{}, err
	}
	s := Status{ID: req.ID, Donor: p.donor, State: Running, Phase: PhaseConnect, Started: time.Now()}
	if r.deleted() {
		s.InPlace = "an earlier clone has deleted it"
	}
	if err := r.journal.write(func(rec *record) { rec.Status, rec.Layout, rec.Places = s, p.layout, p.places }); err != nil {
		return Status{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	r.cfg.Logger.Info("cloning", "id", s.ID, "donor", s.Donor, "force", req.Force)
	r.enqueue(req.ID, func(ctx context.Context) error { return p.run(ctx, p) })
	r.cfg.Changed()
	return s, nil
}

// running returns the job that is not over, or nil.
func (r *Recipient) running() *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		return nil
	}
	select {
	case <-r.last.over:
		return nil
	default:
		return r.last
	}
}

// Status describes the running clone or the last one, even after a restart. It does no I/O.
func (r *Recipient) Status() Status {
	rec := r.journal.read()
	s := rec.Status
	if j := r.running(); j != nil && j.id == s.ID { // the outcome shows once the agent has the server back
		s.State, s.Ended = Running, time.Time{}
	} else if rec.Replaced {
		s.Error = cmp.Or(s.Error, errUnforgotten.Error())
	}
	return s
}

// Wait waits for the end of a clone. Errors wrap ErrFailed or ErrUnknown, or are the error of ctx.
func (r *Recipient) Wait(ctx context.Context, id string) (Status, error) {
	j := r.running()
	s := r.Status()
	if j != nil && j.id == id {
		select {
		case <-j.over:
			s = j.status
		case <-ctx.Done():
			return r.Status(), ctx.Err()
		}
	}
	switch {
	case id == "" || s.ID != id:
		return Status{}, fmt.Errorf("%w: %.64q", ErrUnknown, id)
	case s.State != Done:
		return s, fmt.Errorf("%w in the phase %s: %s", ErrFailed, s.Phase, cmp.Or(s.Error, errInterrupted.Error()))
	}
	return s, nil
}

// Cancel asks a clone to stop, and does not wait. An empty id means the running clone. The error wraps ErrUnknown.
func (r *Recipient) Cancel(id string) error {
	j := r.running()
	switch {
	case j != nil && (id == "" || id == j.id):
		j.cancel(errCancelled)
	case id == "" || id != r.Status().ID:
		return fmt.Errorf("%w is running", ErrUnknown)
	}
	return nil
}

// enter records the next phase. It fails if the clone was cancelled.
func (r *Recipient) enter(ctx context.Context, phase Phase) error {
	if err := r.journal.write(func(rec *record) { rec.Status.Phase, rec.Status.Left = phase, 0 }); err != nil {
		return err
	}
	r.cfg.Logger.Info("the clone goes on", "phase", phase)
	r.cfg.Changed()
	faultpoint.Reach("clone/" + string(phase))
	return context.Cause(ctx)
}

func (r *Recipient) progress(bytes, total int64) {
	r.journal.note(func(rec *record) {
		r.received.Add(float64(max(0, bytes-rec.Status.Bytes)))
		rec.Status.advance(bytes, total)
	})
}
