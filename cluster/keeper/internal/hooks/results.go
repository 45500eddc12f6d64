package hooks

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// outcome is a hook's result. The leader records it when no client waits for the switch.
type outcome struct {
	result   fsm.HookResult
	recorded bool
}

func (h *Delivery) keep(id string, result fsm.HookResult, recorded bool) {
	h.mu.Lock()
	h.outcomes[outcomeKey{id, result.Hook, result.Event}] = &outcome{result, recorded}
	h.mu.Unlock()
	h.wakeAll()
}

// record records results and marks fully delivered switches. It skips a held group, because the entry would delay held writes.
func (h *Delivery) record(ctx context.Context, term uint64) {
	tick := time.NewTicker(recordEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		for _, s := range h.watchedSwitches() {
			g := h.env.Store.State().Group(s.Group)
			if g != nil && g.OpenSwitch != "" && !g.Open() {
				continue
			}
			h.recordSwitch(ctx, term, s)
		}
		select {
		case <-ctx.Done():
		case <-h.wake[len(h.specs)]:
		case <-tick.C:
		}
	}
}

func (h *Delivery) recordSwitch(ctx context.Context, term uint64, s *fsm.Switch) {
	for _, t := range h.unrecorded(s.ID) {
		if !h.recordResult(ctx, term, s, t) {
			return
		}
	}
	if s.IsOpen() || !h.finished(s) {
		return
	}
	if err := propose.InTerm(ctx, h.env, term, &fsm.RecordHook{ID: s.ID, Generation: s.Generation, Closed: true}); err != nil && ctx.Err() == nil {
		h.env.Log.Debug("that all hooks were run is not recorded yet", "switch", s.ID, "error", err)
	}
}

func (h *Delivery) unrecorded(id string) []*outcome {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []*outcome
	for key, t := range h.outcomes {
		if key.id == id && !t.recorded {
			list = append(list, t)
		}
	}
	return list
}

// recordResult proposes one result, and returns false when the caller must retry. A permanently refused result is only logged.
func (h *Delivery) recordResult(ctx context.Context, term uint64, s *fsm.Switch, t *outcome) bool {
	err := propose.InTerm(ctx, h.env, term, &fsm.RecordHook{ID: s.ID, Generation: s.Generation, Result: t.result})
	switch code, _ := api.CodeOf(err); {
	case err != nil && code != api.TooLarge && code != api.KeyMissing && code != api.StaleGeneration:
		return false
	case err != nil:
		h.env.Log.Warn("what became of a hook is not recorded", "switch", s.ID, "hook", t.result.Hook, "event", t.result.Event, "ok", t.result.OK,
			"note", t.result.Note, "error", err)
	}
	h.mu.Lock()
	t.recorded = true
	h.mu.Unlock()
	return true
}

// finished reports whether all events of a finished switch are delivered and recorded. It reads the record again, because
// s may lack recent results.
func (h *Delivery) finished(s *fsm.Switch) bool {
	if now := h.env.Store.State().Switch(s.ID); now != nil {
		s = now
	}
	for i := range h.specs {
		for _, what := range eventsOf(s) {
			if h.due(i, s, what) {
				return false
			}
		}
	}
	return len(h.unrecorded(s.ID)) == 0
}

func resultOf(s *fsm.Switch, name, event string) *fsm.HookResult {
	i := slices.IndexFunc(s.Hooks, func(r fsm.HookResult) bool { return r.Hook == name && r.Event == event })
	if i < 0 {
		return nil
	}
	return &s.Hooks[i]
}

type outcomeKey struct{ id, hook, event string }
