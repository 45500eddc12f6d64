package fencewatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery = 20 * time.Millisecond
	// longestDoubt bounds the wait for an abandoned statement, which a server drops within about a second.
	longestDoubt = 5 * time.Second
	// longestWrite is how long a write may block read_only=1 on a lossless primary. That leaves its rollback 5 s until the kill (R43).
	longestWrite = 10 * time.Second
	// shortestWrite is half the time that a server gets after a pause of its host.
	shortestWrite = 225 * time.Millisecond
	// endAgain separates two tries to end writes. INNODB_TRX refreshes only after 100 ms without a reader.
	endAgain = 500 * time.Millisecond
)

// Config is what a Watch needs.
type Config struct {
	Database lease.Database
	Witness  lease.Witness
	Term     func() (end clock.Instant, times clock.Times)
	// EndWrites kills the sessions whose statements block read_only=1. With lossless, it must release no commit (R22).
	EndWrites func(ctx context.Context, lossless bool) error
	Probe     func(context.Context) error // refreshes the state that heartbeats report
	Hurry     func()                      // requests a heartbeat
	Log       hclog.Logger
}

// Watch implements lease.Database.
type Watch struct {
	cfg     Config
	wake    chan struct{}
	blocked chan func() // endWrites of the newest statement, whose result must not wait for it

	begun, ended, settled atomic.Uint64 // statements
}

// New returns a Watch that needs Run.
func New(cfg Config) *Watch {
	return &Watch{cfg: cfg, wake: make(chan struct{}, 1), blocked: make(chan func(), 1)}
}

// SetReadOnly sends the statement, and watches it if the server has had a lease.
func (w *Watch) SetReadOnly(ctx context.Context) error {
	end, times := w.cfg.Term()
	if end == 0 {
		return w.cfg.Database.SetReadOnly(ctx)
	}
	w.begun.Add(1)
	blocked, unblocked := context.WithCancel(ctx)
	select {
	case <-w.blocked: // of a statement that has ended
	default:
	}
	select {
	case w.blocked <- func() { w.endWrites(blocked, end.Add(-(times.Fence+times.Kill)/2)) }:
	default: // a concurrent statement waits for the same writes
	}
	err := w.cfg.Database.SetReadOnly(ctx)
	unblocked()
	w.ended.Add(1)
	select {
	case w.wake <- struct{}{}:
	default:
	}
	return err
}

// endWrites ends the blocking writes shortly before the server would be killed for them, but not before from.
func (w *Watch) endWrites(ctx context.Context, from clock.Instant) {
	waited := clock.Now() // no statement is to blame while commits wait for a replica or a disk
	for pause := max(clock.Until(from), shortestWrite); wait.Sleep(ctx, pause); pause = endAgain {
		look, unknown := w.cfg.Witness.Known()
		if unknown != nil || look.Grant.Primary.Address != look.Address {
			continue // nothing shows that a KILL is safe
		}
		if look.SemiSync.WaitSessions > 0 || look.Stalled {
			waited = clock.Now()
		}
		if lease.CommitsWait(w.cfg.Witness) && clock.Since(waited) < longestWrite {
			continue
		}
		lossless := look.Grant.Policy != api.PolicyAvailable && !look.Grant.Degraded
		if err := w.cfg.EndWrites(ctx, lossless); err != nil && ctx.Err() == nil { // R12d
			w.cfg.Log.Warn("cannot end the writes that block read_only=1, so the server may be killed", "error", err)
		}
	}
}

// Fencing reports whether the server may turn read-only, or may have without the agent's knowledge. Call it before reading the
// server's state. w may be nil.
func (w *Watch) Fencing() bool { return w != nil && w.settled.Load() != w.begun.Load() }

// Due reports whether a lease has run so low that a writable server is about to be fenced. w may be nil.
func (w *Watch) Due() bool {
	if w == nil {
		return false
	}
	end, times := w.cfg.Term()
	return end != 0 && clock.Until(end) <= times.Fence
}

// Run follows the statements until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var settling sync.WaitGroup
	defer settling.Wait()
	settling.Go(func() { w.settleAll(ctx) })
	for {
		select {
		case <-ctx.Done():
			return
		case endWrites := <-w.blocked:
			endWrites()
		}
	}
}

// settleAll learns what has become of each statement.
func (w *Watch) settleAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		}
		ended := w.ended.Load()
		if err := w.awaitFences(ctx); err != nil {
			w.cfg.Log.Debug("whether read_only=1 has taken effect is not known", "error", err)
		}
		w.settled.Store(ended)
		w.cfg.Hurry()
	}
}

// awaitFences waits until no read_only=1 of the agent or its guard waits in the server, and then reads the server's state.
func (w *Watch) awaitFences(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, longestDoubt)
	defer cancel()
	for {
		pending, err := w.cfg.Witness.Pending(ctx)
		if !wait.Sleep(ctx, lookEvery) { // a statement that has just got its lock has yet to set the variable
			return ctx.Err()
		}
		if err == nil && !pending {
			return w.cfg.Probe(ctx)
		}
	}
}
