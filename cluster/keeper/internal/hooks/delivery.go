package hooks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Bounds of the delivery of hooks.
const (
	Horizon      = 10 * time.Minute // older events are not delivered
	recordEvery  = time.Second      // between attempts to record results
	retryPause   = time.Second      // before a webhook's retry, doubling
	webhookTries = 3
	maxWatched   = 1024 // switches with undelivered events
)

// Delivery delivers switch events to programs and webhooks, at least once. It has no queue: an event is pending while the
// switch record holds no result for it. A new leader therefore resumes the delivery, and may repeat an event.
type Delivery struct {
	env   *feature.Env
	specs []hook.Spec
	wake  []chan struct{} // one for each spec, and the recorder's

	mu       sync.Mutex
	watched  map[string]bool
	outcomes map[outcomeKey]*outcome // this term's results
	known    map[string]bool         // hooks with a recorded result
	since    int64                   // when this keeper read its hooks: see begins
}

// New returns the delivery for this keeper's own hooks.
func New(env *feature.Env, specs []hook.Spec) *Delivery {
	h := &Delivery{env: env, specs: specs, since: env.Now().UnixNano(), known: map[string]bool{}}
	for range len(specs) + 1 {
		h.wake = append(h.wake, make(chan struct{}, 1))
	}
	h.reset()
	return h
}

// Handlers implements feature.Feature. Hooks have no requests.
func (h *Delivery) Handlers() wire.Handlers { return nil }

func (h *Delivery) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watched, h.outcomes = map[string]bool{}, map[outcomeKey]*outcome{}
}

// Changed wakes the hooks after a switch changed.
func (h *Delivery) Changed(id string) {
	if len(h.specs) == 0 {
		return
	}
	h.mu.Lock()
	if len(h.watched) < maxWatched {
		h.watched[id] = true
	}
	h.mu.Unlock()
	h.wakeAll()
}

func (h *Delivery) wakeAll() {
	for _, wake := range h.wake {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}

// Lead delivers events in order until the term ends. Each hook has a goroutine, so a hung hook delays only itself.
func (h *Delivery) Lead(ctx context.Context, term uint64) {
	if len(h.specs) == 0 || !suspension.AwaitDecision(ctx, h.env) {
		return
	}
	h.reset()
	for _, s := range h.env.Store.State().Switches() {
		h.recall(s)
		if s.HooksOpen && (s.IsOpen() || h.env.Now().UnixNano()-lastTime(s) < int64(Horizon)) {
			h.Changed(s.ID)
		}
	}
	var all sync.WaitGroup
	for i := range h.specs {
		all.Go(func() { h.deliver(ctx, i) })
	}
	all.Go(func() { h.record(ctx, term) })
	all.Wait()
}

// recall marks the hooks with a result in s as known.
func (h *Delivery) recall(s *fsm.Switch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range s.Hooks {
		h.known[r.Hook] = true
	}
}

// begins reports whether a hook may get an event. A new hook gets no earlier events, which would move a virtual address to
// every former primary. A hook with a recorded result is not new, so a restarted keeper delivers its predecessor's
// backlog. The caller holds the lock.
func (h *Delivery) begins(spec hook.Spec, what event) bool {
	return what.time >= h.since || h.known[spec.Name]
}

func lastTime(s *fsm.Switch) int64 { return s.Steps[len(s.Steps)-1].Time }

// deliver delivers one hook's pending events.
func (h *Delivery) deliver(ctx context.Context, i int) {
	for ctx.Err() == nil {
		s, what, ok := h.nextDue(i)
		if !ok {
			select {
			case <-ctx.Done():
			case <-h.wake[i]:
			}
			continue
		}
		result := fsm.HookResult{Hook: h.specs[i].Name, Event: what.name(), Keeper: h.env.Name(), Note: fmt.Sprintf("not told: older than %s", Horizon)}
		if h.env.Now().UnixNano()-what.time < int64(Horizon) {
			result = h.run(ctx, h.specs[i], s, what)
		}
		if ctx.Err() != nil {
			return // the next leader repeats the event
		}
		h.keep(s.ID, result, false)
	}
}

// nextDue returns a hook's oldest pending event.
func (h *Delivery) nextDue(i int) (*fsm.Switch, event, bool) {
	for _, s := range h.watchedSwitches() {
		for _, what := range eventsOf(s) {
			if h.due(i, s, what) {
				return s, what, true
			}
		}
	}
	return nil, event{}, false
}

// watchedSwitches lists the switches with open hooks, oldest first.
func (h *Delivery) watchedSwitches() []*fsm.Switch {
	state := h.env.Store.State()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = min(h.since, h.env.Now().UnixNano()) // the clock was set back
	var list []*fsm.Switch
	for id := range h.watched {
		s := state.Switch(id)
		if s == nil || !s.HooksOpen {
			h.forget(id)
			continue
		}
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b *fsm.Switch) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

// forget drops a switch and its results. The caller holds the lock.
func (h *Delivery) forget(id string) {
	delete(h.watched, id)
	for key := range h.outcomes {
		if key.id == id {
			delete(h.outcomes, key)
		}
	}
}

// due reports whether an event is pending for a hook.
func (h *Delivery) due(i int, s *fsm.Switch, what event) bool {
	spec, name := h.specs[i], what.name()
	if !slices.Contains(spec.On, name) || name == beforeSwitch && asked(spec, s) || resultOf(s, spec.Name, name) != nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.begins(spec, what) && h.outcomes[outcomeKey{s.ID, spec.Name, name}] == nil
}

// run tries a webhook up to webhookTries times. A program or a veto runs once.
func (h *Delivery) run(ctx context.Context, spec hook.Spec, s *fsm.Switch, what event) fsm.HookResult {
	tries := 1
	if spec.URL != "" && !(what.name() == beforeSwitch && asked(spec, s)) {
		tries = webhookTries
	}
	result := fsm.HookResult{Hook: spec.Name, Event: what.name(), Keeper: h.env.Name()}
	if fsm.Suspended(h.env.Store.State()) {
		result.OK, result.Note = true, "not run: the site was restored from backups, and is not adopted"
		return result
	}
	began, pauses := time.Now(), wait.Backoff{Min: retryPause, Max: longestRetry}
	for {
		note, err := spec.Run(ctx, h.payload(s, what))
		result.Tries++
		result.OK = err == nil
		result.Note = note
		if err != nil {
			result.Note = err.Error()
		}
		if what.name() == beforeSwitch && skips(spec, s, err) {
			result.Note = phrase.VetoSkipped(result.Note)
		}
		if err == nil || result.Tries >= tries || ctx.Err() != nil {
			break
		}
		wait.Sleep(ctx, pauses.Next())
	}
	result.Took = int64(time.Since(began))
	if !result.OK && ctx.Err() == nil {
		h.env.Log.Warn("a hook failed", "hook", spec.Name, "event", what.name(), "switch", s.ID, "tries", result.Tries, "error", result.Note)
	}
	return result
}
