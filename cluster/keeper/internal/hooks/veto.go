package hooks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// asked reports whether a hook may veto a switch. No hook may veto a superseding failover, because writes are already held.
func asked(spec hook.Spec, s *fsm.Switch) bool { return spec.Veto && s.Supersedes == "" }

// skips reports whether a switch goes on despite a veto's error. A planned switch can wait for the hook's repair.
func skips(spec hook.Spec, s *fsm.Switch, err error) bool {
	return asked(spec, s) && spec.SkipBroken && s.Kind == fsm.KindFailover && errors.Is(err, hook.ErrNoAnswer)
}

// Vetoes lists the names of the veto hooks.
func (h *Delivery) Vetoes() []string {
	var names []string
	for _, spec := range h.specs {
		if spec.Veto {
			names = append(names, spec.Name)
		}
	}
	return names
}

// Ask runs the veto hooks, before the switch touches anything. A hook that fails, hangs or cannot start vetoes the switch,
// unless it is skipped.
func (h *Delivery) Ask(ctx context.Context, term uint64, s *fsm.Switch) error {
	var (
		all  sync.WaitGroup
		mu   sync.Mutex
		said []string
	)
	for _, spec := range h.specs {
		if !asked(spec, s) {
			continue
		}
		all.Go(func() {
			result := resultOf(s, spec.Name, beforeSwitch) // the previous leader's result counts
			if result == nil {
				r := h.run(ctx, spec, s, eventsOf(s)[0])
				if ctx.Err() != nil {
					return
				}
				result = &r
				t := &outcome{result: r}
				recorded := h.recordResult(ctx, term, s, t)
				h.keep(s.ID, r, recorded)
			}
			if !result.OK && !phrase.IsVetoSkipped(result.Note) {
				mu.Lock()
				defer mu.Unlock()
				said = append(said, result.Hook+": "+result.Note)
			}
		})
	}
	all.Wait()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case len(said) > 0:
		slices.Sort(said)
		return api.Errorf(api.HookVeto, "a hook said no: %s", strings.Join(said, "; "))
	}
	return nil
}
