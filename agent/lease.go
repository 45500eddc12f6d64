package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/lease"
)

var errNoLease = errors.New("this agent has no lease to be writable")

// holding is the lease that lets the server be writable (R14). Every decision reads the lease clock; timers only
// trigger checks.
type holding struct {
	hurry func()        // requests a heartbeat at once
	wake  chan struct{} // wakes Agent.guard
	post  *guard.Post   // shared with the guard process; nil: no guard

	mu      sync.Mutex
	end     lease.Instant // 0: no lease yet
	times   lease.Times
	stamp   api.Stamp
	open    bool          // the newest grant names this server, and no order revoked it
	changed chan struct{} // closed at every grant

	// loose means that the server is not confirmed read-only.
	loose bool
	// bound means that keepers may rely on the lease's end, so a server that misses the deadline is killed.
	bound bool
	// held means that this process has held a lease.
	held     bool
	loosened uint64 // counts permissions to become writable

	shuts  uint64               // counts calls of shut
	barred func() time.Duration // time left of this agent's promise; may be nil
}

func newHolding(hurry func()) *holding {
	return &holding{hurry: hurry, wake: make(chan struct{}, 1), changed: make(chan struct{}), loose: true}
}

// grant starts a lease at the heartbeat's send time (R10).
func (h *holding) grant(sent lease.Instant, times lease.Times, stamp api.Stamp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.end, h.times, h.stamp, h.open = sent.Add(times.Lease), times, stamp, true
	h.tell()
	close(h.changed)
	h.changed = make(chan struct{})
}

// shut revokes the permission to make the server writable. The lease's end stays, because the server must be fenced by
// then.
func (h *holding) shut() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = false
	h.shuts++
}

// Holds says whether the server may be made, or stay, writable now.
func (h *holding) Holds() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holds()
}

func (h *holding) holds() error {
	now := lease.Now()
	switch {
	case h.end == 0:
		return errNoLease
	case !h.open:
		return fmt.Errorf("%w: the newest grant does not name this server", errNoLease)
	case h.barred != nil && h.barred() > 0: // R13
		return fmt.Errorf("%w: this agent promised another primary to accept no promotion", errNoLease)
	case now >= h.end.Add(-h.times.Fence):
		return fmt.Errorf("%w: the last one ends in %v", errNoLease, h.end.Sub(now))
	}
	return nil
}

// Await requests a heartbeat and waits up to leaseWait for a lease. The keeper that commits a switch grants the lease
// in its next answer.
func (h *holding) Await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseWait)
	defer cancel()
	for {
		h.mu.Lock()
		err := h.holds()
		if err == nil { // the server may be writable from here on
			h.loose, h.bound, h.held = true, true, true
			h.loosened++
			h.tell()
		}
		changed := h.changed
		h.mu.Unlock()
		if err == nil {
			poke(h.wake)
			return nil
		}
		h.hurry()
		select {
		case <-changed:
		case <-ctx.Done():
			return err
		}
	}
}

// leaseWait bounds a promotion's wait for a lease. A failed promotion is retried.
const leaseWait = 1500 * time.Millisecond

// suspect records that the server was seen writable or has restarted.
func (h *holding) suspect() {
	h.mu.Lock()
	h.loose = true
	if lease.Until(h.end) > 0 {
		h.bound = true
	}
	h.tell()
	h.mu.Unlock()
	poke(h.wake)
}

// settle records that the server is read-only or dead, unless Await succeeded since overdue returned begin.
func (h *holding) settle(begin uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.loosened == begin {
		h.loose, h.bound = false, false
		h.tell()
	}
}

// overdue reports whether the server must be fenced now. count is for settle, and pause is the time until the next
// check.
func (h *holding) overdue() (is bool, count uint64, pause time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.loose {
		return false, h.loosened, time.Second
	}
	left := lease.Until(h.end.Add(-h.times.Fence))
	if h.end == 0 || left <= 0 {
		return true, h.loosened, 0
	}
	return false, h.loosened, min(left, guardTick)
}

// deadline returns the time to kill an unfenced server, with the flags bound and held.
func (h *holding) deadline() (at lease.Instant, kill, held bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.end != 0 {
		at = h.end.Add(-h.times.Kill)
	}
	return at, h.bound, h.held
}

// left returns the time until the fence must start, or 0 without a lease.
func (h *holding) left() (time.Duration, lease.Times) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.end == 0 {
		return 0, h.times
	}
	return max(0, lease.Until(h.end.Add(-h.times.Fence))), h.times
}

// leaseFile passes a lease to the agent's next process. It needs no sync, because a reboot voids the lease.
type leaseFile struct {
	Boot     string        `json:"boot"` // boot id of End's clock
	End      lease.Instant `json:"end"`
	Lease    time.Duration `json:"lease"`
	Stamp    api.Stamp     `json:"stamp"`
	Identity string        `json:"identity"`
	PID      int           `json:"pid"` // of the server
}

// save writes the lease for the next process.
func (h *holding) save(dir, boot, identity string, pid int) error {
	h.mu.Lock()
	f := leaseFile{Boot: boot, End: h.end, Lease: h.times.Lease, Stamp: h.stamp, Identity: identity, PID: pid}
	h.mu.Unlock()
	return writeUnsynced(filepath.Join(dir, leaseName), f)
}

const leaseName = "lease.json"

// resume adopts the previous process's lease (R14) and returns the server's PID of that time. The lease must be live
// and match this boot and the memory's generation and role. An agent stores a lost role before answering, so a revoked
// lease is never resumed.
func (h *holding) resume(dir, boot string, m memory.Memory) (pid int, resumed bool) {
	var f leaseFile
	found, err := durable.ReadJSON(filepath.Join(dir, leaseName), &f)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.tell()
	driven := m.ServerID != "" // a server that never said what it is may be unsupported, and is not killed
	h.loose, h.bound = true, driven && m.Role == memory.RolePrimary
	if !driven || err != nil || !found || boot == "" || f.Boot != boot {
		return 0, false
	}
	times := lease.For(f.Lease)
	now := lease.Now()
	if times.Validate() != nil || now >= f.End || f.End > now.Add(f.Lease) {
		return 0, false
	}
	h.end, h.times, h.bound = f.End, times, true
	sameStamp := f.Stamp.Epoch == m.Stamp.Epoch && f.Stamp.Generation == m.Stamp.Generation
	if m.Role != memory.RolePrimary || !sameStamp || f.Identity != m.ServerID || now >= f.End.Add(-times.Fence) {
		// Keepers may still rely on the lease's end: fence or kill the server by then.
		h.end = lease.Now().Add(times.Fence) // overdue now, killed Fence − Kill later
		h.end = min(h.end, f.End)
		return 0, false
	}
	h.stamp, h.open, h.held = f.Stamp, true, true
	return f.PID, true
}

// bootID returns the host's boot id, or "" if unknown.
func bootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// begun returns a token with which extend detects a later shut.
func (h *holding) begun() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shuts
}

// extend takes a failsafe lease until end (R18), unless shut was called since begun. The deadlines of a keeper's lease
// apply.
func (h *holding) extend(begun uint64, end lease.Instant, times lease.Times, stamp api.Stamp) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.shuts != begun {
		return false
	}
	if end > h.end {
		h.end, h.times = end, times
		h.tell()
	}
	h.stamp, h.open = stamp, true
	close(h.changed)
	h.changed = make(chan struct{})
	return true
}
