package clients

import (
	"slices"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

// A replica cannot see which scheduled events are enabled on its primary. The keepers tell its agent, which stores the list and
// reports it. Any leader then knows what to enable here, also if the primary's host has died together with the last leader.

// primaryEvents is the content of events.json.
type primaryEvents struct {
	Names []string       `json:"names"`
	Marks api.EventMarks `json:"marks,omitzero"`
}

func (e primaryEvents) equal(other primaryEvents) bool {
	return slices.Equal(e.Names, other.Names) && e.Marks.Equal(other.Marks)
}

func readPrimaryEvents(dir string) (stored primaryEvents) {
	_, _ = statefile.PrimaryEvents.In(dir).Read(&stored) // the keepers send the list again, because the report lacks it
	return stored
}

// storePrimaryEvents writes a changed list. Run calls it, so that no heartbeat waits for the disk.
func (w *Watcher) storePrimaryEvents() {
	w.mu.Lock()
	now := w.primaryEvents
	w.mu.Unlock()
	if now.equal(w.storedEvents) {
		return
	}
	if err := statefile.PrimaryEvents.In(w.cfg.Dir).Write(now); err != nil {
		w.cfg.Log.Error("after a restart, the agent would not know which events run on the primary", "error", err)
	}
	w.storedEvents = now
}

// stillAsleep returns the events that a primary has yet to enable. It forgets the others, so that a later
// ALTER EVENT ... DISABLE ON SLAVE holds.
func (e primaryEvents) stillAsleep(asleep []string) (left primaryEvents) {
	left.Names = slices.DeleteFunc(slices.Clone(e.Names), func(name string) bool { return !slices.Contains(asleep, name) })
	left.Marks.Take(e.Marks, left.Names...)
	return left
}

// with adds the events of newer, whose marks count.
func (e primaryEvents) with(newer primaryEvents) (all primaryEvents) {
	all.Names = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.Names, newer.Names))))
	all.Marks.Take(e.Marks, slices.DeleteFunc(slices.Clone(e.Names), func(name string) bool { return slices.Contains(newer.Names, name) })...)
	all.Marks.Take(newer.Marks, newer.Names...)
	return all
}

// splitAltered sets apart the events that were altered after the old primary was last seen to run them. Replication gives a
// disabled event the same status as an enabled one, so the change may have been a DISABLE.
func (e primaryEvents) splitAltered(here *api.ClientView) (same, altered []string) {
	for _, name := range e.Names {
		if seen := e.Marks.Altered[name]; seen != 0 && here.EventMarks.Altered[name] > seen && slices.Contains(here.Asleep, name) {
			altered = append(altered, name)
		} else {
			same = append(same, name)
		}
	}
	return same, altered
}
