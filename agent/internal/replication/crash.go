package replication

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
)

// storedCrash is the content of crash.json. The binary logs show a crash only until they are purged, and the keepers may
// compare the rows later than that.
type storedCrash struct {
	Started  int64 `json:"started"`            // of the first server process that the agent saw after the crash
	Recovery int64 `json:"recovery,omitempty"` // from LastRecovery, so that one crash counts once
}

func (r *Restarts) crashFile() statefile.File { return statefile.Crash.In(r.Dir) }

// LastCrash returns the start time of the first process that the agent saw after the server's last crash, or 0.
func (st Start) LastCrash() int64 { return st.lastCrash }

// loadCrash reads crash.json. Only a crash creates that file, so an unreadable one counts as a crash before the running process.
func (r *Restarts) loadCrash() {
	if _, err := r.crashFile().Read(&r.crash); err != nil {
		r.Log.Warn("the time of the server's last crash is unreadable, so it counts as recent", "datasource", r.Address, "error", err)
		r.keepCrash(storedCrash{Started: r.Now().Unix()})
	}
	r.start.lastCrash = r.crash.Started
	r.crashFile().OnClear(&r.looking, r.forgetCrash)
}

// forgetCrash drops the crash of replaced data. The next Look examines the running process again, so a crash of the new
// data still counts.
func (r *Restarts) forgetCrash() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.crash, r.start = storedCrash{}, Start{}
}

// noteCrash records a crash before the new process that s shows. The recovery may have run in a process that the agent never
// saw, such as one with --skip-networking. The keepers compare only MariaDB servers after a crash.
func (r *Restarts) noteCrash(ctx context.Context, s mysql.State, justCrashed bool) {
	if s.Flavor == mysql.MySQL || r.LastRecovery == nil {
		return
	}
	recovery, err := r.LastRecovery(ctx)
	if err != nil {
		r.Log.Warn("the binary logs cannot be searched for a crash, so that counts as one", "datasource", r.Address, "error", err)
	}
	if recovery = cmp.Or(recovery, r.crash.Recovery); justCrashed || err != nil || recovery != r.crash.Recovery {
		r.keepCrash(storedCrash{Started: s.Started, Recovery: recovery})
	}
}

func (r *Restarts) keepCrash(crash storedCrash) {
	if crash == r.crash {
		return
	}
	r.mu.Lock()
	r.crash, r.start.lastCrash = crash, crash.Started
	r.mu.Unlock()
	if err := r.crashFile().Write(crash); err != nil {
		r.Log.Warn("the server's crash is not stored yet, so the next agent process may not report it", "datasource", r.Address, "error", err)
	}
}
