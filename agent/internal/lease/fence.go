package lease

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	clock "github.com/zerokeeper/zero/transport/lease"
)

const (
	// clockTick is how often the clock is read while a lease is held. Go's timers
	// do not count the time that the machine was suspended.
	clockTick = 50 * time.Millisecond
	// fenceRetry is the pause after a fence that failed at once.
	fenceRetry = 20 * time.Millisecond
	// abandonedFor is how long a server may take to notice that the client of a waiting statement has gone.
	abandonedFor = 1200 * time.Millisecond
	// shortGrace is the least time that a server gets to become read-only as its lease ends.
	shortGrace = 50 * time.Millisecond
	// startGrace is that time for an agent that starts without a lease. It must first log in, often on a host that is busy booting,
	// where the server has started read-only (R21). A guard keeps the deadlines of the previous agent meanwhile.
	startGrace = 5 * time.Second
)

// fullGrace is a server's time to become read-only after a pause of the agent that was longer than the lease. A busy server
// needs tens of milliseconds, so an immediate kill would turn each pause into an outage. Waiting is no worse than a slightly
// longer pause.
var fullGrace = clock.For(clock.Default).Fence - clock.For(clock.Default).Kill

// Database is the statement that fences.
type Database interface {
	SetReadOnly(ctx context.Context) error
}

// Server is the agent's knowledge of the server and its process.
type Server interface {
	Dead() bool
	CheckDead(ctx context.Context) bool
	Kill(ctx context.Context, why string) error
	Acted(change func(*mysql.State)) mysql.State
	Recheck()
	// WritableReplica reports whether the server was last seen writable although another is the primary. It does no I/O.
	WritableReplica() bool
}

// Fencer makes the server read-only before the lease ends, or kills the server (R15), unless it can confirm nothing (R43).
type Fencer struct {
	Lease      *Lease
	Database   Database
	Server     Server
	EndBackups func()                     // their locks would block the fence
	Starting   func(context.Context) bool // optional: the server's process runs, and no client can reach it yet
	Witness    Witness                    // optional: without it no server outlives its lease
	Log        hclog.Logger
}

// Run fences whenever that is due, until ctx ends. It needs its own goroutine, so that no hung operation delays it.
func (f *Fencer) Run(ctx context.Context) {
	f.Lease.takeDeadlines()
	var lingers clock.Instant   // until when an abandoned statement may take effect
	var rechecked clock.Instant // each check wakes this loop, so the next must wait
	for ctx.Err() == nil {
		due, pause := f.Lease.fenceDue()
		if due {
			pause = fenceRetry
			if renewed := f.fence(ctx); renewed {
				lingers = clock.Now().Add(abandonedFor)
			}
		}
		if clock.Now() < lingers && clock.Since(rechecked) >= lookEvery { // the reconcile loop undoes it after the next check
			rechecked = clock.Now()
			f.Server.Recheck()
		}
		select {
		case <-ctx.Done():
		case <-f.Lease.wake:
		case <-time.After(pause):
		}
	}
}

// fence makes the server read-only, Times.Fence before the lease ends or at a start without a lease. It returns when
// the server is read-only or dead, or when a new lease arrives.
func (f *Fencer) fence(ctx context.Context) (renewed bool) {
	began := clock.Now()
	f.EndBackups()
	var warning sync.WaitGroup
	defer warning.Wait()
	warning.Go(f.warnOfWritableReplica)
	killAt := f.Lease.killTime(began)
	confirm := f.Lease.BeginFence()
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	setReadOnly := func() { done <- f.Database.SetReadOnly(ctx) } // R15: without a statement limit
	go setReadOnly()
	pending := &pendingFence{began: began, waited: began}
	var watching sync.WaitGroup
	if f.Witness != nil {
		end, times := f.Lease.Term()
		paused := end != 0 && began > end.Add(-(times.Fence+times.Kill)/2)
		watching.Go(func() { pending.watch(ctx, f.Witness, paused) })
		watching.Go(f.Lease.writeSaved)
	}
	tellPostponed := sync.OnceFunc(func() {
		f.Log.Warn("the lease is over and read_only=1 is pending: the server keeps running, because no write begins and none is confirmed without a replica")
	})
	running := true
	defer func() {
		cancel()
		watching.Wait()
		if running {
			<-done
		}
	}()
	var failure error
	tried := began
	for {
		select {
		case <-ctx.Done():
			return false
		case failure = <-done:
			running = false
			if failure == nil {
				confirm()
				warning.Wait() // it reads the state from before the fence
				f.Server.Acted(func(s *mysql.State) { s.ReadOnly, s.Following = true, false })
				f.Log.Info("read-only: no lease allows this server to be writable", "after", clock.Since(began))
				f.Lease.Secure()
				return false
			}
			pending.lapsed()
		case <-time.After(min(max(clock.Until(killAt), fenceRetry/4), fenceRetry)):
		}
		// An unsupported server is left alone, and has its own alarm.
		if errors.Is(failure, mysql.ErrUnsupported) || f.Server.Dead() || !running && f.Server.CheckDead(ctx) {
			break
		}
		if due, _ := f.Lease.fenceDue(); !due {
			return true
		}
		if failure != nil {
			f.excuseStarting(ctx)
		} else if clock.Since(began) >= fullGrace {
			f.Lease.seekRenewal()
		}
		unsafe, overdue := f.Lease.postponeKill(pending), clock.Now() >= killAt // R43
		if overdue && failure == nil && len(done) > 0 {                         // a starved agent finds the first answer and the deadline together
			continue
		}
		if overdue && unsafe == nil {
			tellPostponed()
			killAt = clock.Now().Add(fenceRetry)
		} else if overdue && !f.spare(failure) {
			if f.Server.Kill(ctx, "it could not be made read-only before its lease ends, and "+unsafe.Error()) == nil {
				break
			}
			killAt = clock.Now().Add(4 * fenceRetry)
		}
		if !running && clock.Since(tried) >= fenceRetry { // a server in crash recovery refuses at once, for minutes
			running, tried = true, clock.Now()
			go setReadOnly()
		}
	}
	confirm()
	f.Lease.Secure()
	return false
}

// warnOfWritableReplica gives the reconcile loop's warning, because that loop finds nothing wrong if the fence comes first.
// It needs its own goroutine, so that neither a lock nor a blocked log delays the fence's statement.
func (f *Fencer) warnOfWritableReplica() {
	if f.Server.WritableReplica() {
		f.Log.Warn("this server is not the primary, but writable: making it read-only")
	}
}

// spare reports whether a server that missed the deadline escapes the kill. A server without a lease does. So does a
// server that refuses the agent, as for a wrong password, if this process never held a lease. In that second case the
// agent sends no heartbeats.
func (f *Fencer) spare(failure error) bool {
	bound, held := f.Lease.standing()
	switch {
	case !bound:
		f.Lease.Secure()
		return true
	case held || failure == nil:
		return false
	}
	return mysql.Answered(failure)
}

// BeginFence is called before any fence. confirm records that the server is read-only or dead, unless Await has let a
// promotion pass in between.
func (l *Lease) BeginFence() (confirm func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.loosened
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.loosened == before {
			l.loose, l.bound = false, false
			l.tellGuard()
		}
	}
}

// fenceDue reports whether the server must be fenced now, or else the time until the next check.
func (l *Lease) fenceDue() (due bool, pause time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.loose || l.yield && l.end == 0 && !l.held {
		return false, time.Second
	}
	left := clock.Until(l.end.Add(-l.times.Fence))
	if l.end == 0 || left <= 0 {
		return true, 0
	}
	return false, min(left, clockTick)
}

// killTime returns when to kill a server whose fence began at that time.
func (l *Lease) killTime(began clock.Instant) clock.Instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.end.Add(-l.times.Kill)
	switch {
	case l.held && began < l.end:
		return max(at, began.Add(shortGrace))
	case l.bound && l.end == 0:
		return began.Add(startGrace)
	case at < began:
		return began.Add(fullGrace)
	}
	return at
}

func (l *Lease) standing() (bound, held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bound, l.held
}
