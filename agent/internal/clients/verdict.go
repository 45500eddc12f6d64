package clients

import (
	"path/filepath"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/fit"
)

// verdictFile keeps the keepers' part of the verdict, because backups and the archive go on while no keeper answers.
const verdictFile = "verdict.json"

// told is what only the keepers know about a replica's data.
type told struct {
	Errant     string `json:"errant,omitempty"`
	Drift      string `json:"drift,omitempty"`
	Uncompared bool   `json:"uncompared,omitempty"`
}

// readTold returns the stored verdict. An unreadable one counts against the server until a keeper answers.
func readTold(dir string) (t told) {
	if _, err := durable.ReadJSON(filepath.Join(dir, verdictFile), &t); err != nil {
		return told{Drift: "or may have: " + err.Error()}
	}
	return t
}

// storeTold writes a changed verdict. Run calls it, so that no heartbeat waits for the disk.
func (w *Watcher) storeTold() {
	w.mu.Lock()
	now := w.told
	w.mu.Unlock()
	if now == w.stored {
		return
	}
	if err := durable.WriteJSON(filepath.Join(w.cfg.Dir, verdictFile), now); err != nil {
		w.cfg.Log.Error("after a restart, the agent would not know whether its server has drifted", "error", err)
		return
	}
	w.stored = now
}

// Verdict returns the verdict on the server as a replica, with the filters as last read. It does no I/O. A nil Watcher objects to nothing.
func (w *Watcher) Verdict() (v fit.Verdict, filtersRead bool) {
	if w == nil {
		return v, true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	v.Errant, v.Drift, v.Uncompared = w.told.Errant, w.told.Drift, w.told.Uncompared
	if w.view != nil {
		v.Filters = w.view.Filters
	}
	return v, w.view != nil
}

// VerdictWith is Verdict with filters that the caller has just read.
func (w *Watcher) VerdictWith(present map[string]string) (v fit.Verdict, err error) {
	v, _ = w.Verdict()
	v.Filters = present
	if w != nil {
		v.Filters, err = w.withPastFilters(present, false)
	}
	return v, err
}
