package lease

import (
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// leaseFile passes a lease to the agent's next process. It needs no sync, because a reboot voids the lease.
type leaseFile struct {
	Boot     string        `json:"boot"` // boot id of End's clock
	End      clock.Instant `json:"end"`
	Lease    time.Duration `json:"lease"`
	Stamp    api.Stamp     `json:"stamp"`
	Identity string        `json:"identity"`
	PID      int           `json:"pid"` // of the server
}

func (l *Lease) path() string { return filepath.Join(l.cfg.Dir, "lease.json") }

// save writes the lease for the next process. An older file is safe, because its lease ends sooner.
func (l *Lease) save(h Holder) {
	l.mu.Lock()
	f := leaseFile{Boot: l.cfg.Boot, End: l.end, Lease: l.times.Lease, Stamp: l.stamp, Identity: h.Identity, PID: h.PID}
	l.mu.Unlock()
	l.file.run(func() {
		if err := memory.WriteUnsynced(l.path(), f); err != nil {
			l.cfg.Log.Warn("a restart of this agent will make the server read-only for a moment", "error", err)
		}
	})
}

// AwaitSaved waits for the last write of lease.json. Renew's caller calls it before it ends.
func (l *Lease) AwaitSaved() { l.file.wait() }

// resume adopts the previous process's lease (R14) and returns the server's PID of that time. The lease must be live
// and match this boot and the memory's generation and role. An agent stores a lost role before answering, so a revoked
// lease is never resumed.
func (l *Lease) resume(m memory.Memory) (pid int, resumed bool) {
	var f leaseFile
	found, err := durable.ReadJSON(l.path(), &f)
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.tellGuard()
	driven := m.ServerID != "" // a server that never said what it is may be unsupported, and is not killed
	l.loose, l.bound = true, driven && m.Role == memory.RolePrimary
	if !driven || err != nil || !found || l.cfg.Boot == "" || f.Boot != l.cfg.Boot {
		return 0, false
	}
	times := clock.For(f.Lease)
	now := clock.Now()
	if times.Validate() != nil || now >= f.End || f.End > now.Add(f.Lease) {
		return 0, false
	}
	if m.Role == memory.RoleNotPrimary && m.Primary != m.Address && m.Stamp.Epoch == f.Stamp.Epoch && m.Committed >= f.Stamp.Generation && m.Primary != "" {
		return 0, false // a switch has committed since, so nobody waits for this lease's end
	}
	l.end, l.times, l.bound = f.End, times, true
	sameStamp := f.Stamp.Epoch == m.Stamp.Epoch && f.Stamp.Generation == m.Stamp.Generation
	if m.Role != memory.RolePrimary || !sameStamp || f.Identity != m.ServerID || now >= f.End.Add(-times.Fence) {
		// Keepers may still rely on the lease's end: fence or kill the server by then.
		l.end = min(clock.Now().Add(times.Fence), f.End) // overdue now, killed Fence − Kill later
		return 0, false
	}
	l.stamp, l.open, l.held = f.Stamp, true, true
	return f.PID, true
}
