package clone

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// RewindConfig connects a Rewinder to its agent. Every field is required, but those that only Copy needs.
type RewindConfig struct {
	Identities func(ref string) (string, error) // reads the private keys that an order names
	Binlogs    *backup.Binlogs
	Users      []string // zero's own accounts, which keep their present hosts and passwords

	Suspend   func(context.Context, *api.Stamp) (resume func(), err error) // see Agent.SuspendForRewind
	Admit     func(context.Context) error                                  // see Agent.AdmitRewound
	Abandoned func() bool                                                  // the server has the history that an earlier rewind gave up
	Report    func(r api.TaskReport, urgent bool)                          // must not block
	Logger    hclog.Logger

	Admins     func() ([]string, error)                      // the users whose local accounts a copy keeps from this server
	Repository func(api.BackupOrder) (backup.Archive, error) // opens the other site's storage, with its keys
}

// Rewinder replaces the server's data with a restore, step by step as the keepers order. Its methods are safe for concurrent
// use. An order returns at once, and changes nothing if its work runs or is done.
type Rewinder struct {
	cfg    RewindConfig
	clones *Recipient
	file   statefile.File
	plans  planner
	wake   chan struct{}
	copied chan struct{} // wakes recordCopies
	resume func()        // of Run; not nil while the agent is suspended

	mu      sync.Mutex
	now     rewind  // as on disk
	build   builder // the orders that this process has accepted
	archive *api.RewindOrder
	swap    *api.RewindOrder
	abort   context.CancelCauseFunc // ends the running step
}

// builder makes the new data beside the server.
type builder func(context.Context, rewind) error

// stage is how far a rewind has come. It is also the phase that the keepers see between two steps.
type stage string

const (
	stageRestoring  stage = "restoring"
	stageRestored   stage = api.RewindRestored
	stageArchived   stage = api.RewindArchived
	stageSwapping   stage = "swapping" // the server may be stopped, and its files may be moved
	stageSwapped    stage = api.RewindSwapped
	stageCommitting stage = "committing" // nothing undoes the rewind any more
)

// rewind is the journal of the last rewind.
type rewind struct {
	ID    string `json:"id"`
	Group string `json:"group"`
	State string `json:"state"` // as in api.TaskReport
	Stage stage  `json:"stage"`
	// Undo is why the rewind is undone, or was.
	Undo      string   `json:"undo,omitempty"`
	Cancelled bool     `json:"cancelled,omitempty"`
	Notes     []string `json:"notes,omitempty"` // for the operator

	Places   places            `json:"places,omitempty"`
	Premises string            `json:"premises,omitempty"` // a hash of the paths and accounts for which the data was prepared
	Position string            `json:"position,omitempty"` // of the restored data; at the end, of the new history
	Archived string            `json:"archived,omitempty"` // the old history is in the storage up to here
	Fenced   time.Time         `json:"fenced,omitzero"`    // as in the archive's record
	Past     string            `json:"past,omitempty"`     // the end of the old history
	Writer   uint32            `json:"writer"`             // of the new history's first transactions
	Origin   string            `json:"origin,omitempty"`   // the UUID in the new history's first GTID; only on MySQL
	Events   map[string]string `json:"events,omitempty"`   // of the old data
	Keyring  keyring           `json:"keyring,omitempty"`

	Copy        string `json:"copy,omitempty"`        // how the data comes from a standby's source; empty: it is restored
	SourceState string `json:"sourceState,omitempty"` // of a copy: MariaDB's gtid_binlog_state
	// Unrecorded is the time of a copy's commit, until the archive has its record.
	Unrecorded time.Time `json:"unrecorded,omitzero"`
}

// noun is what messages call the rewind.
func (j rewind) noun() string {
	if j.Copy != "" {
		return "copy"
	}
	return "in-place PITR"
}

func (j rewind) runs() bool { return j.State == api.TaskRunning }

// hasServer reports whether the server may run on other data than the group's, or not at all.
func (j rewind) hasServer() bool {
	return j.runs() && (j.Stage == stageSwapping || j.Stage == stageSwapped || j.Stage == stageCommitting)
}

func (j rewind) report() api.TaskReport {
	r := api.TaskReport{ID: j.ID, Kind: api.TaskRewind, State: j.State, Phase: string(j.Stage), Position: j.Position, Error: j.Undo}
	switch {
	case j.Undo != "" && j.runs():
		r.Phase = string(PhaseUndo)
	case j.Undo == "" && (j.Stage == stageSwapped || j.Stage == stageCommitting):
		r.Location = j.Places[0].work(dirOld)
	}
	if j.State == api.TaskDone {
		r.Phase, r.Error = "", strings.Join(j.Notes, "; ")
	}
	return r
}

// OpenRewinder reads the journal of rewinds. Call it before the agent runs: an unfinished swap suspends the agent.
func (r *Recipient) OpenRewinder(cfg RewindConfig) (*Rewinder, error) {
	w := &Rewinder{cfg: cfg, clones: r, file: statefile.RewindJournal.In(r.cfg.StateDir), wake: make(chan struct{}, 1)}
	w.copied = make(chan struct{}, 1)
	found, err := w.file.Read(&w.now)
	if err == nil && w.now.hasServer() {
		w.resume, err = cfg.Suspend(context.Background(), nil)
	}
	if err != nil {
		return nil, fmt.Errorf("resume the last in-place PITR: %w", err)
	}
	r.rewinding.Store(w.now.runs())
	if found {
		cfg.Report(w.now.report(), false)
	}
	return w, nil
}

// Restore begins a rewind. Errors wrap ErrBusy, or are those of the journal.
func (w *Rewinder) Restore(_ context.Context, order api.RewindRestoreRequest) error {
	// A server_id that was made from an IPv4 address is never this high.
	next := rewind{ID: order.ID, Group: order.HostGroup, Writer: 0xF000_0000 + rand.Uint32N(0x0FFF_FFFF)}
	return w.begin(next, func(ctx context.Context, j rewind) error { return w.restoreBeside(ctx, j, order) })
}

func (w *Rewinder) begin(next rewind, build builder) error {
	w.clones.starting.Lock()
	defer w.clones.starting.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	switch clone := w.clones.Status(); {
	case next.ID == w.now.ID:
		return nil
	case w.now.runs():
		return api.Errorf(api.TaskInProgress, "the %s %s has not ended on this host", w.now.noun(), w.now.ID)
	case clone.State == Running:
		return fmt.Errorf("%w: %s", ErrBusy, clone.ID)
	}
	next.State, next.Stage = api.TaskRunning, stageRestoring
	if err := w.store(next); err != nil {
		return err
	}
	w.build, w.archive, w.swap = build, nil, nil
	return nil
}

// Archive has the fenced server archived to its last transaction.
func (w *Rewinder) Archive(_ context.Context, order api.RewindOrder) error {
	return w.accept(order, func() error { w.archive = &order; return nil })
}

// Swap has the server restarted on the restored data.
func (w *Rewinder) Swap(_ context.Context, order api.RewindOrder) error {
	return w.accept(order, func() error { w.swap = &order; return nil })
}

// Commit makes the restored data the beginning of a new history.
func (w *Rewinder) Commit(_ context.Context, order api.RewindOrder) error {
	return w.accept(order, func() error {
		switch next := w.now; {
		case next.Stage == stageCommitting:
			return nil
		case next.Stage != stageSwapped || next.Undo != "":
			return api.Errorf(api.TaskRefused, "the in-place PITR %s cannot be committed in the phase %s", order.ID, next.report().Phase)
		default:
			past, err := union(next.Past, order.Past)
			if err != nil {
				return api.Errorf(api.BadRequest, "the end of the old history: %v", err)
			}
			next.Stage, next.Past = stageCommitting, past
			return w.store(next)
		}
	})
}

// accept passes an order to Run, if its rewind has not ended.
func (w *Rewinder) accept(order api.RewindOrder, note func() error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if order.ID != w.now.ID {
		return api.Errorf(api.TaskRefused, "this agent does not know the in-place PITR %.64q", order.ID)
	}
	if !w.now.runs() {
		return nil // the heartbeats have the outcome
	}
	defer w.poke()
	return note()
}

// Cancel brings the old data back, unless the rewind is committed or unknown.
func (w *Rewinder) Cancel(_ context.Context, order api.RewindOrder) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := w.now
	if order.ID != next.ID || !next.runs() || next.Stage == stageCommitting || next.Undo != "" {
		return nil
	}
	next.Undo, next.Cancelled = errCancelled.Error(), true
	if w.abort != nil {
		w.abort(errCancelled)
	}
	return w.storeOrNote(next)
}

func (w *Rewinder) poke() { nudge(w.wake) }

func nudge(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

func (w *Rewinder) save(next rewind) error {
	if err := w.file.Write(next); err != nil {
		return fmt.Errorf("write the in-place PITR's journal: %w", err)
	}
	return nil
}

// store writes the journal, and then acts on it. The caller holds mu.
func (w *Rewinder) store(next rewind) error {
	if err := w.save(next); err != nil {
		return err
	}
	w.note(next)
	return nil
}

// storeOrNote begins an undo even on a full disk, which the undo frees. The keepers commit no rewind that they have cancelled,
// and a restarted agent undoes an unfinished step anyway.
func (w *Rewinder) storeOrNote(next rewind) error {
	err := w.file.WriteOrRepeat(next)
	w.note(next)
	if err != nil {
		return fmt.Errorf("write the in-place PITR's journal: %w", err)
	}
	return nil
}

func (w *Rewinder) note(next rewind) {
	w.now = next
	w.clones.rewinding.Store(next.runs())
	w.cfg.Report(next.report(), true)
	w.poke()
}

// write changes the journal.
func (w *Rewinder) write(change func(*rewind)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := w.now
	change(&next)
	return w.store(next)
}

// Run does the ordered work until ctx ends. An interrupted swap is undone. A complete swap waits for the keepers' decision.
func (w *Rewinder) Run(ctx context.Context) {
	defer w.plans.stop()
	var recording sync.WaitGroup
	defer recording.Wait()
	recording.Go(func() { w.recordCopies(ctx) })
	if j := w.journal(); j.runs() && j.Stage == stageSwapped && j.Undo == "" {
		if err := w.server(j).ensure(ctx); err != nil {
			w.cfg.Logger.Error("the server does not start on the restored data", "rewind", j.ID, "error", err)
		}
	}
	for w.poke(); ; {
		select {
		case <-ctx.Done():
			if j := w.journal(); w.resume != nil && j.Undo != "" {
				w.step(ctx) // the old server should run again before the agent ends
			}
			return
		case <-w.wake:
			w.step(ctx)
		}
	}
}

func (w *Rewinder) journal() rewind {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// step does the work that is due. A failure before the commit makes the undo due.
func (w *Rewinder) step(life context.Context) {
	ctx, abort := context.WithCancelCause(life)
	defer abort(nil)
	w.mu.Lock()
	j, build, archive, swap := w.now, w.build, w.archive, w.swap
	w.abort = abort
	w.mu.Unlock()
	var err error
	switch {
	case !j.runs():
	case j.Undo != "":
		w.insist(life, j, w.undo)
	case j.Stage == stageCommitting:
		w.insist(life, j, w.commit)
	case j.Stage == stageRestoring && build != nil:
		err = build(ctx, j)
	case j.Stage == stageRestoring, j.Stage == stageSwapping:
		err = j.interrupted()
	case j.Stage == stageRestored && archive != nil:
		err = w.archiveOld(ctx, j, *archive)
	case j.Stage != stageSwapped && swap != nil:
		err = w.swapIn(ctx, j, *swap)
	}
	if err == nil {
		return
	}
	if life.Err() != nil {
		err = j.interrupted()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if next := w.now; next.Undo == "" {
		next.Undo = err.Error()
		if err := w.storeOrNote(next); err != nil {
			w.cfg.Logger.Warn("the failure of the in-place PITR cannot be stored", "error", err)
		}
	}
}

func (j rewind) interrupted() error { return errors.New("the agent stopped during the " + j.noun()) }

// insist repeats the last step of a rewind until it succeeds or the agent stops, and reports each failure to the keepers.
func (w *Rewinder) insist(ctx context.Context, j rewind, work func(context.Context, rewind) error) {
	for pause := (wait.Backoff{Min: poll, Max: undoPause}); ; {
		err := work(ctx, j)
		if err == nil {
			return
		}
		r := j.report()
		r.Error = err.Error()
		w.cfg.Report(r, false)
		w.cfg.Logger.Error("the "+j.noun()+" cannot end yet", "rewind", j.ID, "phase", r.Phase, "error", err)
		if !wait.Sleep(ctx, pause.Next()) {
			return
		}
	}
}
