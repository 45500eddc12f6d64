package verify

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery      = 250 * time.Millisecond // for new work
	slice          = 5 * time.Second
	proposeTimeout = 10 * time.Second
)

// Driver runs the comparisons of all host groups.
type Driver struct {
	env *feature.Env

	mu      sync.Mutex          // a leaf
	working map[string]progress // by host group, while it has a worker
	watched map[string]*watcher // the same for its watcher
}

// progress is what a worker knows of an open run beyond the record.
type progress struct {
	version uint64 // of the record that it continues
	run     fsm.VerifyRun
	waits   string
}

// New returns a Driver.
func New(env *feature.Env) *Driver {
	return &Driver{env: env, working: map[string]progress{}, watched: map[string]*watcher{}}
}

// Lead implements feature.Feature. Each host group with a run or a schedule has a worker, and each with a replica a watcher.
func (d *Driver) Lead(ctx context.Context, term uint64) {
	var workers sync.WaitGroup
	defer workers.Wait()
	for wait.Tick(ctx, lookEvery) {
		state := d.env.Store.State()
		d.mu.Lock()
		for _, g := range state.Groups() {
			if _, taken := d.working[g.Name]; !taken && hasWork(state, g) {
				d.working[g.Name] = progress{}
				workers.Go(func() { d.newWorker(term).work(ctx, g.Name) })
			}
			if d.watched[g.Name] == nil && hasReplicas(g) {
				w := d.newWatcher(term, g.Name)
				d.watched[g.Name] = w
				workers.Go(func() { w.watch(ctx) })
			}
		}
		d.mu.Unlock()
	}
}

func hasWork(state *fsm.State, g *fsm.HostGroup) bool {
	if g == nil || g.Removed {
		return false
	}
	v := fsm.VerificationOf(state, g)
	return g.Settings.VerifyEvery > 0 || v.Scheduled != 0 || v.Run.Running() || awaitsFullRun(v)
}

// worker does the work of one host group in one term.
type worker struct {
	*Driver
	term   uint64
	record fsm.Verification // the stored one, with the progress since

	saved    time.Time
	advanced time.Time            // when the run last made progress
	hinders  map[string]time.Time // since when each replica has held the run up
	waits    string
	listed   time.Time // the last try to list the tables without transactions, or the worker's start
	listAt   time.Time // the earliest next try
	recent   recentWork
}

func (d *Driver) newWorker(term uint64) *worker {
	return &worker{Driver: d, term: term, listed: time.Now(), recent: recentWork{postponed: map[fsm.ServerStart]postponement{}}}
}

func (w *worker) work(ctx context.Context, name string) {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.working, name)
	}()
	for pause := time.Duration(0); wait.Sleep(ctx, pause) && ctx.Err() == nil; {
		state := w.env.Store.State()
		g := group{state.Group(name), state, w.env.Agents}
		if !hasWork(state, g.HostGroup) {
			return
		}
		if stored := fsm.VerificationOf(state, g.HostGroup); stored.Version != w.record.Version || !w.record.Run.Running() {
			w.record, w.saved, w.advanced, w.hinders, w.waits = stored, time.Now(), time.Now(), map[string]time.Time{}, ""
		}
		var err error
		if w.record.Run.Running() {
			pause, err = w.advance(ctx, g)
		} else {
			pause, err = lookEvery, w.schedule(ctx, g)
		}
		if err != nil { // begin again from the stored record
			if code, _ := api.CodeOf(err); code != api.StaleGeneration && ctx.Err() == nil {
				w.env.Log.Warn("a step of the comparison of rows was not recorded, and is repeated", "group", name, "error", err)
			}
			w.record, pause = fsm.Verification{}, retryEvery
			w.recent.pass = 0
		}
		w.mu.Lock()
		w.working[name] = progress{w.record.Version, w.record.Run, w.waits}
		w.mu.Unlock()
	}
}

func (w *worker) propose(ctx context.Context, c fsm.Command) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return propose.InTerm(ctx, w.env, w.term, c)
}

func (w *worker) save(ctx context.Context) error {
	command := &fsm.RecordVerify{Record: w.record}
	if !propose.Supported(w.env, command) { // until NEXT
		command.Record.Differences, command.Record.Unlogged = asOfRelease(w.record.Differences), 0
	}
	if err := w.propose(ctx, command); err != nil {
		return err
	}
	w.record.Version, w.saved = w.record.Version+1, time.Now()
	return nil
}

// asOfRelease leaves out the fields that a keeper of the last release cannot store.
func asOfRelease(differences []fsm.Difference) (list []fsm.Difference) { // until NEXT
	for _, d := range differences {
		d.Harmless, d.Crashed, d.Sides = false, "", slices.Clone(d.Sides)
		for i := range d.Sides {
			d.Sides[i].Absent = false
		}
		list = append(list, d)
	}
	return list
}

// order has the primary's agent compare one slice. It stops waiting when a switch or another change outdates the order.
func (w *worker) order(ctx context.Context, g group, request api.CompareRequest) (answer api.CompareAnswer, err error) {
	request.HostGroup, request.Primary, request.SliceMS = g.Name, g.Primary(), cmp.Or(request.SliceMS, slice.Milliseconds())
	outdated := func() bool {
		state := w.env.Store.State()
		now := state.Group(g.Name)
		return now == nil || now.Generation != g.Generation || fsm.VerificationOf(state, now).Version != w.record.Version
	}
	ctx, cancel := context.WithTimeout(ctx, slice+api.CompareGraceMS*time.Millisecond)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for wait.Sleep(ctx, lookEvery) {
			if outdated() {
				cancel()
			}
		}
	})
	err = w.env.Agents.Order(ctx, g.Primary(), api.CompareDatasource, request, &answer)
	cancel()
	watcher.Wait()
	switch {
	case outdated():
		return answer, api.Errorf(api.NotReady, "the host group changed during the last slice")
	case err != nil:
		return answer, err
	}
	return answer, checkAnswer(request, answer)
}
