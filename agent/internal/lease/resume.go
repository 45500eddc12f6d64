package lease

import (
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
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
	// Running is cleared by a clean stop. Older agents never set it, and an upgrade stops them cleanly.
	Running bool `json:"running,omitempty"`
}

// BootID returns the boot in which the lease counts.
func (f leaseFile) BootID() string { return f.Boot }

// save writes the lease for the next process. An older file is safe, because its lease ends sooner.
func (l *Lease) save(h Holder) {
	l.mu.Lock()
	l.saved = leaseFile{Boot: l.cfg.Boot, End: l.end, Lease: l.times.Lease, Stamp: l.stamp, Identity: h.Identity, PID: h.PID, Running: true}
	l.mu.Unlock()
	file := statefile.Lease.In(l.cfg.Dir)
	if h.Idle { // no commit depends on the disk
		l.writeSavedBy(file.Refresh)
	} else {
		l.writeSavedBy(file.Write)
	}
}

// writeSaved writes the last saved lease, if there is one. That also shows whether the disk hangs.
func (l *Lease) writeSaved() { l.writeSavedBy(statefile.Lease.In(l.cfg.Dir).Write) }

func (l *Lease) writeSavedBy(store func(any) error) {
	l.file.Run(func() {
		l.mu.Lock()
		f := l.saved
		l.mu.Unlock()
		if f.Running {
			l.write(f, store)
		}
		if l.DiskHung() > 0 {
			l.cfg.Hurry() // the keepers may be about to replace the server
		}
	})
}

// DiskHung returns how long a write of lease.json has hung, or 0.
func (l *Lease) DiskHung() time.Duration { return l.file.Hung() }

func (l *Lease) write(f leaseFile, store func(any) error) {
	if err := store(f); err != nil {
		l.cfg.Log.Warn("a restart of this agent will make the server read-only for a moment", "error", err)
	}
}

// AwaitSaved waits for the last write of lease.json.
func (l *Lease) AwaitSaved() { l.file.Wait() }

// noteStop tells the next process that this one has stopped cleanly. Renew's caller and the Fencer have ended.
func (l *Lease) noteStop() {
	l.file.Wait()
	if l.saved.Running {
		l.saved.Running = false
		l.write(l.saved, statefile.Lease.In(l.cfg.Dir).Write)
	}
}

// resume adopts the previous process's lease (R14) and returns the server's PID of that time. The lease must be live
// and match this boot and the memory's generation and role. An agent stores a lost role before answering, so a revoked
// lease is never resumed.
func (l *Lease) resume(m rolestate.Memory) (pid int, resumed bool) {
	var f leaseFile
	found, err := statefile.Lease.In(l.cfg.Dir).ReadInBoot(l.cfg.Boot, &f)
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.tellGuard()
	driven := m.ServerID != "" // a server that never said what it is may be unsupported, and is not killed
	l.loose, l.bound = true, driven && m.Role == rolestate.RolePrimary
	if !driven || err != nil || !found || l.cfg.Boot == "" {
		return 0, false
	}
	times := clock.For(f.Lease)
	now := clock.Now()
	if times.Validate() != nil || f.End > now.Add(f.Lease) {
		return 0, false
	}
	sameStamp := f.Stamp.Epoch == m.Stamp.Epoch && f.Stamp.Generation == m.Stamp.Generation
	unchanged := m.Role == rolestate.RolePrimary && sameStamp && f.Identity == m.ServerID
	l.times, l.renewable = times, unchanged && !f.Running
	if now >= f.End {
		return 0, false
	}
	if m.Role == rolestate.RoleNotPrimary && m.Primary != m.Address && m.Stamp.Epoch == f.Stamp.Epoch && m.Committed >= f.Stamp.Generation && m.Primary != "" {
		return 0, false // a switch has committed since, so nobody waits for this lease's end
	}
	l.end, l.bound, l.inherited = f.End, true, !f.Running
	if !unchanged || now >= f.End.Add(-times.Fence) {
		if !l.inherited {
			l.endEarly(now)
		}
		return 0, false
	}
	l.stamp, l.open, l.held = f.Stamp, true, true
	return f.PID, true
}

// endEarly makes the fence due for a lease that is not resumed. Keepers may still rely on that lease's end, so it moves no
// deadline back. The caller holds mu.
func (l *Lease) endEarly(now clock.Instant) { l.end = min(now.Add(l.times.Fence), l.end) }

// takeDeadlines decides, as the Fencer starts, whether this process enforces the lease that a cleanly stopped agent has left.
// It does if the server gets the full time between fence and kill. Otherwise the start counts as one without a lease, because
// the rest of that time may be too short for a login. R15 then rests on what DismissGuard has left, as if no agent had started.
func (l *Lease) takeDeadlines() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.inherited {
		return
	}
	switch now := clock.Now(); {
	case now >= l.end.Add(-l.times.Fence):
		l.end, l.open = 0, false
	case !l.held:
		l.endEarly(now)
	}
	l.inherited = false
	l.tellGuard()
}

// seekRenewal lets a cleanly restarted primary's agent send heartbeats while its first fence still waits, as behind a long
// write. The pending statement blocks new writes, and a new lease ends the fence, exactly as after a pause of the agent.
func (l *Lease) seekRenewal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.renewable {
		l.held = true // keepers will rely on this process, so nothing excuses the server any more
		l.Secure()
	}
}
