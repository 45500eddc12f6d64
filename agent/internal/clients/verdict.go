package clients

import (
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/fit"
)

// told is what only the keepers know about a replica's data. It is stored, because backups and the archive go on while no
// keeper answers.
type told struct {
	Errant     string `json:"errant,omitempty"`
	Drift      string `json:"drift,omitempty"`
	Uncompared bool   `json:"uncompared,omitempty"`
}

// AssumeWorst makes an unreadable verdict count against the server until a keeper answers.
func (t *told) AssumeWorst(cause error) { t.Drift = "or may have: " + cause.Error() }

func readTold(dir string) (t told) {
	_, _ = statefile.Verdict.In(dir).Read(&t) // t reports the error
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
	if err := statefile.Verdict.In(w.cfg.Dir).Write(now); err != nil {
		w.cfg.Log.Error("after a restart, the agent would not know whether its server has drifted", "error", err)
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
