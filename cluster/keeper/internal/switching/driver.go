package switching

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/wait"
)

// outcome is a step's result: the next state and the data for the switch record.
type outcome struct {
	to string
	fsm.AdvanceSwitch
	then *outcome // the next step's outcome, if that step is already done
}

// next is the outcome that goes forward.
func next(to, note string) outcome {
	return outcome{to: to, AdvanceSwitch: fsm.AdvanceSwitch{Note: note}}
}

// undo is the outcome that goes back, with the reason.
func undo(to string, err error) outcome {
	code, msg := api.CodeOf(err)
	if code == api.OK {
		code = api.Common
	}
	return outcome{to: to, AdvanceSwitch: fsm.AdvanceSwitch{Note: msg, Code: uint16(code), Error: msg}}
}

// driver drives one switch in one term. Only its own goroutine changes it.
type driver struct {
	Needs
	survey  Survey
	memory  *memory
	filters freshFilters // the survey's Presence; any goroutine may note an answer

	term     uint64
	id       string
	accepts  bool           // a dry run accepts differences; real switches use memory.accepted
	closes   bool           // a dry run assumes --close-lock-holders; real switches use memory.closing
	stamp    api.Stamp      // of the current step
	site     api.SiteRole   // the group's role under that stamp
	tries    int            // how often this driver has let held writes through
	parking  *parking       // ParkDatasource at one replica; nil until started
	early    []string       // replicas ordered to follow during the promotion
	followed *pendingOrders // FollowDatasource at the early replicas; nil until started
	rest     *pendingOrders // FollowDatasource at the others; nil until started
	pointed  *pendingOrders // SwitchProxyDatasource at every proxy; nil until started
	reached  *pendingWait   // WaitPosition at the candidate; nil until started
	hold     func()         // ends a delay of the hold; nil: there is none
	heldAt   time.Time      // when this driver began a delayed hold
	watched  time.Time      // since when a heartbeat can show the old primary's return
	promoted *api.Commits   // of the new primary; nil if another leader promoted it, or its agent is older
	work     sync.WaitGroup // goroutines that outlive a step
}

// pendingOrders is work that one step starts and a later step waits for.
type pendingOrders struct {
	done chan struct{} // closed when n and err are set
	n    int           // how many obeyed
	err  error
}

func (u *pendingOrders) running() bool {
	select {
	case <-u.done:
		return false
	default:
		return true
	}
}

// begin runs f concurrently with later steps. drive waits for f.
func (d *driver) begin(f func() (int, error)) *pendingOrders {
	u := &pendingOrders{done: make(chan struct{})}
	d.work.Go(func() {
		defer close(u.done)
		u.n, u.err = f()
	})
	return u
}

// steps maps each state of a switch to its work. A step starts only after its state's entry is applied (R6). Steps must be
// idempotent, because another leader may repeat them. Orders carry the stamp, and receivers answer a repeated order again.
var steps = map[string]stepFunc{
	fsm.StateRequested:   (*driver).requested,
	fsm.StatePreflight:   (*driver).preflight,
	fsm.StateVoting:      (*driver).voting,
	fsm.StateStopping:    unlessPrimaryReturns((*driver).stopping),
	fsm.StateFencing:     unlessPrimaryReturns((*driver).fencing),
	fsm.StateCatchingUp:  unlessPrimaryReturns((*driver).catchingUp),
	fsm.StatePromoting:   (*driver).promoting,
	fsm.StateSwitching:   (*driver).switching,
	fsm.StateRecovering:  (*driver).recovering,
	fsm.StateRepointing:  (*driver).repointing,
	fsm.StateRollingBack: (*driver).rollingBack,
}

// point names a fault point, where a test may kill this keeper.
func point(state, when string) string { return "keeper/" + state + "/" + when }

// refusedPause is the wait before the driver repeats a step whose entry was refused.
const refusedPause = 50 * time.Millisecond

// drive runs a switch until the switch or the term ends. The next leader resumes from the record.
func (d *driver) drive(ctx context.Context) {
	ctx, superseded := context.WithCancel(ctx) // also cancels d.work
	defer superseded()
	defer d.work.Wait()
	defer d.Hooks.Changed(d.id)
	defer d.memory.accepted.Delete(d.id)
	defer d.memory.closing.Delete(d.id)
	defer d.beginHold()
	for ctx.Err() == nil {
		// Read record and stamp from one state. A deposed leader may apply its successor's entries, and must not put their stamp
		// on its own orders.
		state := d.Env.Store.State()
		s := state.Switch(d.id)
		if s == nil {
			return
		}
		d.stamp, d.site = stampOfSwitch(state, s), fleet.SiteRole(state.Group(s.Group))
		d.Hooks.Changed(d.id)
		step, ok := steps[s.State] // R6: of the state that is applied
		if !ok {
			d.over(ctx, s)
			return
		}
		faultpoint.Reach(point(s.State, "before"))
		began := time.Now()
		out := d.run(ctx, superseded, s, step)
		faultpoint.Reach(point(s.State, "after"))
		if now := d.Env.Store.State().Switch(d.id); now != nil && !now.IsOpen() {
			d.over(ctx, now)
			return
		}
		if ctx.Err() != nil {
			return // the step has not failed: the next leader resumes it
		}
		d.advance(ctx, s, out, time.Since(began))
	}
}

// run runs one step. An abort cancels the step before the commit, and a superseding failover cancels it afterwards (R23).
func (d *driver) run(ctx context.Context, superseded func(), s *fsm.Switch, step stepFunc) outcome {
	watching, done := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer done()
	undoable := !s.Committed() && s.State != fsm.StateRollingBack
	stepping := ctx
	if undoable {
		stepping = watching
	}
	watch.Go(func() {
		for {
			changed := d.Env.Store.Changed()
			now := d.Env.Store.State().Switch(d.id)
			switch {
			case undoable && d.aborted() != nil:
				done()
				return
			case now != nil && !now.IsOpen(): // superseded, or its group was frozen (R25)
				superseded()
				return
			}
			select {
			case <-watching.Done():
				return
			case <-changed:
			}
		}
	})
	return step(d, stepping, s)
}

// advance proposes a step's outcome. Whatever the result, the record determines the next step.
func (d *driver) advance(ctx context.Context, s *fsm.Switch, out outcome, took time.Duration) {
	log := d.Env.Log.With("switch", s.ID, "from", s.State, "to", out.to)
	err := d.propose(ctx, s, &out)
	switch {
	case err == nil:
		log.Info("switch step", "took", took.Round(10*time.Microsecond), "note", out.Note)
		return
	case ctx.Err() != nil:
		return
	case errors.Is(err, api.ErrOutcomeUnknown): // R9
		log.Warn("the outcome of a step's entry is unknown, asking", "error", err)
		d.awaitUnknownEntries(ctx)
		return
	}
	// A refusal is expected after an entry in doubt was applied, after an abort at the commit point, and after loss of leadership.
	if now := d.Env.Store.State().Switch(s.ID); now == nil || now.State != s.State {
		return
	}
	log.Warn("a step's entry was refused, beginning the step again", "error", err)
	wait.Sleep(ctx, refusedPause)
}

// awaitUnknownEntries waits until every entry of this term whose outcome was unknown has been applied or lost. The driver can then read the outcome
// from the record (R9).
func (d *driver) awaitUnknownEntries(ctx context.Context) {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
		_, err := d.Entries.Settled(attempt)
		cancel()
		if err == nil {
			return
		}
		wait.Sleep(ctx, refusedPause)
	}
}

// stampOfSwitch returns the stamp of a switch's current state.
func stampOfSwitch(state *fsm.State, s *fsm.Switch) api.Stamp {
	stamp := api.Stamp{Epoch: max(s.Epoch, state.Epoch()), Generation: s.Generation, Step: fsm.StepIdle}
	if g := state.Group(s.Group); s.IsOpen() && g != nil && g.Generation == s.Generation {
		stamp.Step = g.Step
	}
	return stamp
}

// aborted returns the abort request as an error, or nil.
func (d *driver) aborted() error {
	if s := d.Env.Store.State().Switch(d.id); s != nil && s.Abort != "" {
		return api.Errorf(api.SwitchAborted, "aborted: %s", s.Abort)
	}
	return nil
}

// went reports whether a switch has been in that state.
func went(s *fsm.Switch, state string) bool {
	for _, step := range s.Steps {
		if step.State == state {
			return true
		}
	}
	return false
}

func (d *driver) requested(ctx context.Context, s *fsm.Switch) outcome {
	veto := d.Hooks.Ask(ctx, d.term, s)
	if err := cmp.Or(d.aborted(), veto); err != nil {
		return undo(fsm.StateRolledBack, err)
	}
	d.raiseFeatureLevel(ctx)
	return next(fsm.StatePreflight, "")
}

// over logs the end of a switch. After a rollback it orders the proxies to write again, ahead of their heartbeats.
func (d *driver) over(ctx context.Context, s *fsm.Switch) {
	faultpoint.Reach(point(s.State, "before"))
	defer faultpoint.Reach(point(s.State, "after"))
	if s.State == fsm.StateSuperseded {
		d.Env.Log.Warn("switch superseded", "switch", s.ID, "group", s.Group, "reason", s.Error)
		return
	}
	if s.State != fsm.StateRolledBack {
		d.Env.Log.Info("switch done", "switch", s.ID, "group", s.Group, "primary", s.ToAddress)
		return
	}
	d.Env.Log.Warn("switch rolled back", "switch", s.ID, "code", s.Code, "reason", s.Error)
	if failover(s) && !s.ByOperator {
		request := &fsm.RequestSwitch{Group: s.Group, Kind: s.Kind, RequestedBy: s.RequestedBy, Reason: s.Reason}
		d.memory.refusals.note(d.Env.Store.State(), d.Env.Now(), request, api.Errorf(api.Code(s.Code), "%s", s.Error))
	}
	if !went(s, fsm.StateStopping) || s.Code == fsm.CodeGroupFrozen {
		return // no proxy got an order
	}
	if _, err := d.recoverProxies(ctx, s, s.From, source(s)); err != nil && ctx.Err() == nil {
		d.Env.Log.Warn("a proxy was not told to write again; its heartbeat tells it", "switch", s.ID, "error", err)
	}
}

func failover(s *fsm.Switch) bool { return s.Kind == fsm.KindFailover }
