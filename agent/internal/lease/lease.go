package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/internal/diskwrite"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// ErrNoLease is why a server may not be made writable.
var ErrNoLease = errors.New("this agent has no lease to be writable")

// Alarms shows problems to an operator.
type Alarms interface {
	SetWarning(kind finding.Kind, text string)
}

// Config is what a Lease needs. Only Guard is optional.
type Config struct {
	Dir      string // the agent's data directory
	Boot     string // the host's boot id; empty: unknown
	Guard    guard.Start
	Promised func() time.Duration // time left of the agent's promise to accept no promotion
	Hurry    func()               // requests a heartbeat at once
	Alarms   Alarms
	Log      hclog.Logger
}

// Lease is the permission for the server to be writable (R14), and implements mysql.Permit. Every decision reads the lease
// clock; timers only trigger checks.
type Lease struct {
	cfg        Config
	file       diskwrite.Writer
	wake       chan struct{} // wakes the Fencer
	secured    chan struct{}
	renewed    chan struct{}
	renewOnce  sync.Once
	secureOnce sync.Once
	guarded    atomic.Bool // the guard process works

	mu      sync.Mutex    // a leaf, and never held during I/O
	post    *guard.Post   // shared with the guard process; nil: no guard
	end     clock.Instant // 0: no lease yet
	saved   leaseFile     // zero until the first save
	times   clock.Times
	stamp   api.Stamp
	open    bool          // the newest grant names this server, and no order revoked it
	changed chan struct{} // closed at every grant

	loose bool // the server is not confirmed read-only
	bound bool // keepers may rely on the lease's end, so a server that misses the deadline is killed
	held  bool // this process has held a lease

	inherited bool // end is that of a cleanly stopped agent, and awaits takeDeadlines
	renewable bool // that agent held a lease for the role, generation and server that the memory has

	excused   bool // bound is off until the next lease, because the server was still starting
	postponed bool // at its last check, the Fencer let the server outlive the lease (R43)
	yield     bool // another agent answers for the server

	site      api.SiteRole // of the newest grant
	forWrites bool         // the server may have been made writable under this lease

	loosened    uint64 // counts permissions to become writable
	revocations uint64
}

// Open returns the lease of a starting agent with the memory m. If the previous process's lease is resumed, serverPID is
// the server's process of that time. Otherwise the server counts as writable until the Fencer has fenced it.
func Open(cfg Config, m rolestate.Memory) (l *Lease, serverPID int) {
	l = &Lease{cfg: cfg, wake: make(chan struct{}, 1), secured: make(chan struct{}), renewed: make(chan struct{}), changed: make(chan struct{})}
	l.forWrites = m.Site.Writes()
	l.takePost()
	serverPID, resumed := l.resume(m)
	if resumed { // R14: a planned restart interrupts no writes
		l.Secure()
		cfg.Log.Info("took up the lease of the process before", "stamp", m.Stamp)
	} else {
		l.noteRenewal()
	}
	return l, serverPID
}

// Secure records that the server takes no new write without a lease.
func (l *Lease) Secure() { l.secureOnce.Do(func() { close(l.secured) }) }

// Secured is closed by Secure. Until then a starting agent sends no heartbeat and answers no request (R14).
func (l *Lease) Secured() <-chan struct{} { return l.secured }

func (l *Lease) noteRenewal() { l.renewOnce.Do(func() { close(l.renewed) }) }

// Renewed is closed, unless the lease of the process before awaits a keeper's first answer.
func (l *Lease) Renewed() <-chan struct{} { return l.renewed }

// Term returns the newest lease's end and times. The end is zero before the first lease.
func (l *Lease) Term() (end clock.Instant, times clock.Times) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end, l.times
}

// Grant starts a lease at the heartbeat's send time (R10).
func (l *Lease) Grant(sent clock.Instant, times clock.Times, stamp api.Stamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end, l.times, l.stamp, l.open = sent.Add(times.Lease), times, stamp, true
	l.bound, l.excused = l.bound || l.excused && l.loose, false
	l.inherited = false
	l.tellGuard()
	close(l.changed)
	l.changed = make(chan struct{})
}

// Revoke takes away the permission to make the server writable. The lease's end stays, because the server must be fenced by
// then.
func (l *Lease) Revoke() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = false
	l.revocations++
}

// Holds says whether the server may be made, or stay, writable now.
func (l *Lease) Holds() error {
	promised := l.cfg.Promised()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holds(promised)
}

// holds takes the time left of the agent's promise. The caller reads that before it takes mu, because a promise is synced
// under its own lock.
func (l *Lease) holds(promised time.Duration) error {
	now := clock.Now()
	switch {
	case l.end == 0:
		return ErrNoLease
	case !l.open:
		return fmt.Errorf("%w: the newest grant does not name this server", ErrNoLease)
	case promised > 0: // R13
		return fmt.Errorf("%w: this agent promised another primary to accept no promotion", ErrNoLease)
	case now >= l.end.Add(-l.times.Fence):
		return fmt.Errorf("%w: the last one ends in %v", ErrNoLease, l.end.Sub(now))
	}
	return nil
}

// Await requests a heartbeat and waits up to leaseWait for a lease. The keeper that commits a switch grants the lease
// in its next answer.
func (l *Lease) Await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseWait)
	defer cancel()
	for {
		promised := l.cfg.Promised()
		l.mu.Lock()
		err := l.holds(promised)
		if err == nil { // the server may be writable from here on
			l.loose, l.bound, l.held = true, true, true
			l.inherited = false
			l.loosened++
			l.tellGuard()
		}
		changed := l.changed
		l.mu.Unlock()
		if err == nil {
			l.wakeFencer()
			return nil
		}
		l.cfg.Hurry()
		select {
		case <-changed:
		case <-ctx.Done():
			return err
		}
	}
}

// leaseWait bounds a promotion's wait for a lease. A failed promotion is retried.
const leaseWait = 1500 * time.Millisecond

// Suspect records that the server was seen writable or has restarted.
func (l *Lease) Suspect() {
	l.mu.Lock()
	l.loose = true
	if clock.Until(l.end) > 0 {
		l.bound = true
	}
	l.tellGuard()
	l.mu.Unlock()
	l.wakeFencer()
}

// Yield says whether another agent answers for the server. A process that never had a lease then fences nothing, because
// the server may be writable under the other agent's lease.
func (l *Lease) Yield(on bool) {
	l.mu.Lock()
	changed := l.yield != on
	l.yield = on
	l.mu.Unlock()
	if changed {
		l.wakeFencer()
	}
}

// Revocations returns a token with which Extend detects a later Revoke.
func (l *Lease) Revocations() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revocations
}

// Extend takes a failsafe lease until end (R18), unless Revoke was called since Revocations returned token. The deadlines of a keeper's lease
// apply.
func (l *Lease) Extend(token uint64, end clock.Instant, times clock.Times, stamp api.Stamp) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.revocations != token {
		return false
	}
	if end > l.end {
		l.end, l.times, l.inherited = end, times, false
		l.tellGuard()
	}
	l.stamp, l.open = stamp, true
	close(l.changed)
	l.changed = make(chan struct{})
	return true
}

func (l *Lease) wakeFencer() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}
