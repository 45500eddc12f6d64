package replication

import (
	"path/filepath"

	"github.com/zerokeeper/zero/transport/durable"
)

// storedCrash is the content of crash.json. The binary log shows a crash only until it is purged or the server restarts
// cleanly, and the keepers may compare the rows later than that.
type storedCrash struct {
	Started int64 `json:"started"` // of the last server process that began with a crash recovery
}

func (r *Restarts) crashFile() string { return filepath.Join(r.Dir, "crash.json") }

// LastCrash returns the start time of the last process that may have begun with a crash recovery, or 0.
func (st Start) LastCrash() int64 { return st.lastCrash }

// loadCrash reads crash.json. Only a crash creates that file, so an unreadable one counts as a crash just now.
func (r *Restarts) loadCrash() {
	var stored storedCrash
	if _, err := durable.ReadJSON(r.crashFile(), &stored); err != nil {
		r.Log.Warn("the time of the server's last crash is unreadable, so it counts as recent", "datasource", r.Address, "error", err)
		r.keepCrash(r.Now().Unix())
		return
	}
	r.start.lastCrash = stored.Started
}

// keepCrash records that the process with this start time began with a crash recovery.
func (r *Restarts) keepCrash(started int64) {
	r.mu.Lock()
	known := r.start.lastCrash == started
	r.start.lastCrash = started
	r.mu.Unlock()
	if known {
		return
	}
	if err := durable.WriteJSON(r.crashFile(), storedCrash{started}); err != nil {
		r.Log.Warn("the server's crash is not stored, so the next agent process may not report it", "datasource", r.Address, "error", err)
	}
}
