package clients

import (
	"slices"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

// A replica cannot see which scheduled events are enabled on its primary. The keepers tell its agent, which stores the list and
// reports it. Any leader then knows what to enable here, also if the primary's host has died together with the last leader.

// primaryEvents is the content of events.json.
type primaryEvents struct {
	Names []string `json:"names"`
}

func readPrimaryEvents(dir string) []string {
	var stored primaryEvents
	_, _ = statefile.PrimaryEvents.In(dir).Read(&stored) // the keepers send the list again, because the report lacks it
	return stored.Names
}

// storePrimaryEvents writes a changed list. Run calls it, so that no heartbeat waits for the disk.
func (w *Watcher) storePrimaryEvents() {
	w.mu.Lock()
	now := w.primaryEvents
	w.mu.Unlock()
	if slices.Equal(now, w.storedEvents) {
		return
	}
	if err := statefile.PrimaryEvents.In(w.cfg.Dir).Write(primaryEvents{now}); err != nil {
		w.cfg.Log.Error("after a restart, the agent would not know which events run on the primary", "error", err)
	}
	w.storedEvents = now
}

// stillAsleep returns the names that a primary has yet to enable. It forgets the others, so that a later
// ALTER EVENT ... DISABLE ON SLAVE holds.
func stillAsleep(names, asleep []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(asleep, name) })
}
