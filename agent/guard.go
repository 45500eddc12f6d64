package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

const (
	// guardTick is how often the clock is read while a lease is held. Go's timers
	// do not count the time that the machine was suspended.
	guardTick = 50 * time.Millisecond
	// fenceRetry is the pause after a fence that failed at once.
	fenceRetry = 20 * time.Millisecond
	// shortGrace is the least time that a server gets to become read-only as its lease ends.
	shortGrace = 50 * time.Millisecond
	// killTimeout bounds the wait for a killed server to be gone.
	killTimeout = 5 * time.Second
)

// fullGrace is a server's time to become read-only when no lease deadline remains: at the agent's start, or after a
// pause longer than the lease. A busy server needs tens of milliseconds, so an immediate kill would turn each pause
// into an outage. Waiting is no worse than a slightly longer pause.
var fullGrace = lease.For(lease.Default).Fence - lease.For(lease.Default).Kill

// granted updates the lease from an answer. sent is the heartbeat's send time.
func (a *Agent) granted(sent lease.Instant, answer api.HeartbeatAnswer) {
	a.mu.Lock()
	m, identity, pid := a.memory.Get(), a.identity, a.pid
	a.mu.Unlock()
	if identity == "" {
		identity = m.ServerID
	}
	open := false
	for _, g := range answer.Grants {
		if g.HostGroup == m.HostGroup && m.Stale(g.Stamp) {
			return // R8: a stale grant changes nothing
		}
		if !g.Open || g.Primary.Address != a.db.Address() || g.Primary.ServerID != "" && g.Primary.ServerID != identity {
			continue
		}
		open = true
		if answer.LeaseMS <= 0 {
			continue // R1: the keeper could not prove that it leads
		}
		times := lease.For(time.Duration(min(answer.LeaseMS, lease.Longest.Milliseconds())) * time.Millisecond)
		if err := times.Validate(); err != nil {
			a.warn(warnLease, "the keepers grant leases that cannot be kept: "+err.Error())
			continue
		}
		a.warn(warnLease, "")
		a.lease.grant(sent, times, g.Stamp) // R10
		if err := a.lease.save(a.cfg.DataDir, a.boot, identity, pid); err != nil {
			a.log.Warn("a restart of this agent will make the server read-only for a moment", "error", err)
		}
	}
	if !open {
		a.lease.shut() // R4
	}
}

// guard makes the server read-only before the lease ends, or kills the server (R15). It has its own goroutine and
// connection, so no hung operation delays it.
func (a *Agent) guard(ctx context.Context) {
	for ctx.Err() == nil {
		is, _, pause := a.lease.overdue()
		if is {
			a.takeAway(ctx)
			pause = fenceRetry
		}
		timer := time.NewTimer(pause)
		select {
		case <-ctx.Done():
		case <-a.lease.wake:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// takeAway makes the server read-only, Times.Fence before the lease ends or at a start without a lease. It returns when
// the server is read-only or dead, or when a new lease arrives.
func (a *Agent) takeAway(ctx context.Context) {
	began := lease.Now()
	a.loans.recall(ErrSwitch)
	killAt, _, held := a.lease.deadline()
	switch _, times := a.lease.left(); {
	case held && began < killAt.Add(times.Kill):
		killAt = max(killAt, began.Add(shortGrace))
	case killAt < began:
		killAt = began.Add(fullGrace)
	}
	_, count, _ := a.lease.overdue()
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	fence := func() { done <- a.db.SetReadOnly(ctx) } // R15: without a statement limit
	go fence()
	running, again := true, false
	defer func() {
		cancel()
		if running {
			<-done
		}
		if again { // the level undoes the statement if it still took effect
			poke(a.look)
		}
	}()
	var failure error
	for {
		timer := time.NewTimer(min(max(lease.Until(killAt), fenceRetry/4), fenceRetry))
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case err := <-done:
			running = false
			if err == nil {
				a.lease.settle(count)
				a.acted(func(s *mysql.State) { s.ReadOnly = true })
				a.log.Info("read-only: no lease allows this server to be writable", "after", lease.Since(began))
				a.secure()
				return
			}
			if errors.Is(err, mysql.ErrUnsupported) { // left alone; checkSupport raises the alarm
				a.lease.settle(count)
				a.secure()
				return
			}
			failure = err
		case <-timer.C:
		}
		timer.Stop()
		if a.isDead() || !running && a.checkDead(ctx) {
			a.lease.settle(count)
			a.secure()
			return
		}
		if is, _, _ := a.lease.overdue(); !is {
			again = true
			return
		}
		if lease.Now() >= killAt && !a.spare(failure) {
			if err := a.kill(ctx, "it could not be made read-only before its lease ends"); err == nil {
				a.lease.settle(count)
				a.secure()
				return
			}
			killAt = lease.Now().Add(4 * fenceRetry)
		}
		if !running && lease.Since(began) > fenceRetry {
			running = true
			go fence()
		}
	}
}

// spare reports whether a server that missed the deadline escapes the kill. A server without a lease does. So does a
// server that refuses the agent, as for a wrong password, if this process never held a lease. In that second case the
// agent sends no heartbeats.
func (a *Agent) spare(failure error) bool {
	_, bound, held := a.lease.deadline()
	switch {
	case !bound:
		a.secure()
		return true
	case held || failure == nil:
		return false
	}
	return mysql.Answered(failure)
}

// kill ends the server's process. Queued statements die with it, and no session that waits for an acknowledgement gets
// an OK (R22).
func (a *Agent) kill(ctx context.Context, why string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	a.log.Error("killing the database server", "datasource", a.db.Address(), "why", why)
	if err := a.db.Kill(ctx, a.DataDir()); err != nil {
		a.warn(warnKill, "cannot kill the server: "+err.Error())
		a.log.Error("the database server could not be killed", "datasource", a.db.Address(), "error", err)
		return err
	}
	a.died()
	return nil
}

// secure records that the server is not writable without a lease, which unblocks heartbeats and requests.
func (a *Agent) secure() { a.secureOnce.Do(func() { close(a.secured) }) }

// awaitSecure holds a request until secure is called (R14), and fails when ctx ends.
func (a *Agent) awaitSecure(ctx context.Context) error {
	select {
	case <-a.secured:
		return nil
	default:
	}
	select {
	case <-a.secured:
		return nil
	case <-ctx.Done():
		return api.Errorf(api.NotReady, "this agent was just started and has not seen yet that its server is read-only: %v", ctx.Err())
	}
}

// writeUnsynced replaces a small file atomically, without a sync.
func writeUnsynced(path string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	tmp := path + ".new"
	if err := os.WriteFile(tmp, data, 0o600); err != nil {
		return errors.Join(err, os.Remove(tmp))
	}
	return os.Rename(tmp, path)
}
