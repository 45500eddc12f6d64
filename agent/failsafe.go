package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// failsafeLook is the pause between checks for a due round.
const failsafeLook = 50 * time.Millisecond

// minLent is the shortest lease worth lending.
const minLent = 50 * time.Millisecond

// failsafe tracks the keepers' silence, the lease won by promises, and the leases lent to proxies (R18). None of this
// is stored, so a starting agent assumes live leases for Times.Promise.
type failsafe struct {
	set sync.Mutex // held to replace the replica set or start a round; taken before mu

	mu      sync.Mutex
	heard   clock.Instant // send time of the last answered heartbeat; initially the start
	leaseMS int64         // from the keepers; 0: unknown
	group   string
	stamp   api.Stamp     // the group's newest stamp, possibly ahead of the memory
	asking  clock.Instant // lease end that the round in flight may win; 0: no round
	until   clock.Instant // end of the failsafe lease
	lent    clock.Instant // latest end of a lent lease
	before  clock.Instant // latest possible end of the previous process's leases
	rounds  uint64

	since    time.Time // when failsafe began to hold; zero: not holding
	told     bool      // the failure was logged during this silence
	ended    string    // why failsafe ended
	endedAt  time.Time
	counts   FailsafeCounts
	promisAt clock.Instant // time of the last promise given
}

// FailsafeCounts count since the start.
type FailsafeCounts struct{ Rounds, Failed, Lent, Promised, Begun uint64 }

// FailsafeView is the status of failsafe, for metrics.
type FailsafeView struct {
	On      bool          // the group uses failsafe
	Holds   bool          // promises keep the server writable
	Since   time.Time     // when Holds became true
	Left    time.Duration // of the failsafe lease
	Ended   string        // why failsafe last ended; empty: never
	EndedAt time.Time
	Promise time.Duration // left of the promise that this agent gave
	FailsafeCounts
}

func newFailsafe(m memory.Memory) *failsafe {
	f := &failsafe{heard: clock.Now()}
	if m.ReplicaSet != "" { // R17: outwait the previous process's leases
		f.before = f.heard.Add(timesOf(m.LeaseMS).Promise)
	}
	return f
}

// answered records a keeper's answer, which stops rounds and lending (R18f).
func (f *failsafe) answered(sent clock.Instant, answer api.HeartbeatAnswer) {
	f.mu.Lock()
	f.heard, f.told = max(f.heard, sent), false
	if answer.LeaseMS > 0 {
		f.leaseMS = answer.LeaseMS
	}
	f.mu.Unlock()
	for _, g := range answer.Grants {
		f.learn(g.HostGroup, g.Stamp)
	}
}

// learn notes a stamp before it is in the memory.
func (f *failsafe) learn(group string, stamp api.Stamp) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.group != group {
		f.group, f.stamp = group, api.Stamp{}
	}
	if stamp.Compare(f.stamp) > 0 {
		f.stamp = stamp
	}
}

// newest returns the group's newest known stamp.
func (f *failsafe) newest(group string) api.Stamp {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.newestOf(group)
}

func (f *failsafe) newestOf(group string) api.Stamp {
	if f.group != group {
		return api.Stamp{}
	}
	return f.stamp
}

// settle blocks new rounds while the caller writes the memory (R17).
func (f *failsafe) settle() (done func()) {
	f.set.Lock()
	return f.set.Unlock
}

// adopt copies a grant's failsafe settings into m.
func (f *failsafe) adopt(m memory.Memory, grant api.Grant) memory.Memory {
	f.mu.Lock()
	defer f.mu.Unlock()
	m.Failsafe, m.Peers = grant.Failsafe, api.JoinPeers(grant.Peers)
	if f.leaseMS > 0 {
		m.LeaseMS = f.leaseMS
	}
	return m
}

// quiet returns the time until no round or lease relies on the stored replica set, including the previous process's
// leases. At 0 the set may be replaced (R17).
func (f *failsafe) quiet() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(0, clock.Until(max(f.asking, f.until, f.lent, f.before)))
}

// promised counts a promise and reports whether it starts a series.
func (f *failsafe) promised() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.promisAt == 0 || clock.Since(f.promisAt) > clock.Default
	f.promisAt = clock.Now()
	f.counts.Promised++
	return first
}

// silent reports whether the keepers have been silent long enough to start rounds.
func (f *failsafe) silent(times clock.Times) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return clock.Since(f.heard) >= times.Silence()
}

// Reasons why failsafe ends.
const (
	endedByKeeper   = "keeper answers"
	endedByRole     = "not the primary"  // or failsafe was turned off
	endedUnpromised = "promises missing" // read-only until a keeper answers or all agents promise
)

var errNotNow = errors.New("failsafe cannot be used")

// mayAsk returns the stamp for rounds and lending. It fails unless the stored role is primary (R18a) and no switch is
// known to be open (R18f).
func (a *Agent) mayAsk(m memory.Memory) (api.Stamp, error) {
	newest := a.failsafe.newest(m.HostGroup)
	switch {
	case !m.Failsafe || a.peers == nil:
		return m.Stamp, fmt.Errorf("%w: it is off", errNotNow)
	case m.Role != memory.RolePrimary || m.ReplicaSet == "": // R18a
		return m.Stamp, fmt.Errorf("%w: this server is not the primary, or its replicas are not known", errNotNow)
	case newest.Compare(m.Stamp) > 0:
		return m.Stamp, fmt.Errorf("%w: stamp %s was heard of, and is not on the disk yet", errNotNow, newest)
	case memory.InSwitch(m.Stamp.Step): // R18f
		return m.Stamp, fmt.Errorf("%w: a switch is open (stamp %s)", errNotNow, m.Stamp)
	case a.server.Dead():
		return m.Stamp, fmt.Errorf("%w: the database server is dead", errNotNow)
	}
	return m.Stamp, nil
}

// keepFailsafe asks the replicas' agents for promises while no keeper answers,
// until ctx ends.
func (a *Agent) keepFailsafe(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-a.lease.Secured(): // R14: read-only first
	}
	for ctx.Err() == nil {
		timer := time.NewTimer(a.failsafeOnce(ctx))
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
		timer.Stop()
	}
}

// failsafeOnce runs a round if one is due, and returns the next pause.
func (a *Agent) failsafeOnce(ctx context.Context) time.Duration {
	f := a.failsafe
	m := a.memory.Get()
	times := timesOf(m.LeaseMS)
	if !f.silent(times) {
		a.endFailsafe(endedByKeeper, nil)
		return failsafeLook
	}
	_, err := a.mayAsk(m)
	began := clock.Now()
	if err == nil {
		err = a.round(ctx)
	} else if !m.Failsafe || m.Role != memory.RolePrimary {
		a.endFailsafe(endedByRole, err)
		return failsafeLook
	}
	if ctx.Err() != nil {
		return 0
	}
	if err == nil {
		return max(times.Again-clock.Since(began), failsafeLook)
	}
	f.mu.Lock()
	out, tell := clock.Until(f.until) <= times.Fence, !f.told && f.since.IsZero()
	f.told = f.told || tell
	f.mu.Unlock()
	if tell {
		a.log.Error("no keeper answers, and failsafe does not hold: the server becomes read-only when its lease ends", "datasource", a.db.Address(), "reason", err)
	}
	if out {
		a.endFailsafe(endedUnpromised, err)
	}
	return failsafeLook
}

// wantWritable wakes the level if the server is read-only. The memory stands in for the grant if no keeper has answered
// since the start.
func (a *Agent) wantWritable(m memory.Memory) {
	a.contact.standIn(api.Grant{
		HostGroup: m.HostGroup, Stamp: m.Stamp, Committed: m.Committed, Primary: api.Datasource{Address: m.Address, ServerID: m.ServerID}, Open: true,
		ReplicaSet: m.Set(), Failsafe: m.Failsafe, Peers: api.SplitPeers(m.Peers),
		Admission: &api.Admission{}, // R29: no keeper has admitted a restarted server
	})
	if a.server.State().ReadOnly {
		poke(a.act)
	}
}

// endFailsafe records why failsafe ended, if it was holding.
func (a *Agent) endFailsafe(why string, reason error) {
	f := a.failsafe
	f.mu.Lock()
	since := f.since
	if !since.IsZero() {
		f.since, f.ended, f.endedAt = time.Time{}, why, time.Now()
	}
	f.mu.Unlock()
	if !since.IsZero() {
		log := a.log
		if reason != nil {
			log = log.With("reason", reason)
		}
		log.Warn("failsafe does not hold any more", "datasource", a.db.Address(), "why", why, "held", time.Since(since).Round(time.Millisecond))
	}
}

func (a *Agent) viewFailsafe() FailsafeView {
	m, promise := a.memory.Get(), a.promises.alive()
	f := a.failsafe
	f.mu.Lock()
	defer f.mu.Unlock()
	return FailsafeView{
		On: m.Failsafe, Holds: !f.since.IsZero(), Since: f.since, Left: max(0, clock.Until(f.until)), Ended: f.ended, EndedAt: f.endedAt,
		Promise: promise, FailsafeCounts: f.counts,
	}
}

// takeSet copies the recorded replica set into a primary's memory, which is stored before it is reported (R16, R17). It
// clears Acks, because a primary acknowledges nothing.
func (a *Agent) takeSet(m *memory.Memory, set []string, version uint64) {
	m.Acks = false
	if slices.Equal(m.Set(), set) && m.ReplicaVersion == version || !a.setIsQuiet() {
		return
	}
	m.ReplicaSet, m.ReplicaVersion = strings.Join(set, ","), version
}

// setIsQuiet reports whether the stored replica set may be replaced, because no round or lease relies on it (R17).
func (a *Agent) setIsQuiet() bool { return a.failsafe.quiet() == 0 }
