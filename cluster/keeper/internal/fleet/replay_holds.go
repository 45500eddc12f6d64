package fleet

import (
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A replay may give a statement its former time or id only if no other client has written since the transaction lost its locks.
// So when a primary opens after an outage, every order and grant carries a hold, until no proxy replays any more.
//
// No proxy writes to a new primary without an order or a grant, so a dead, slow or newly started proxy needs no attention.
// A restarted primary is different, because the leases go on: each proxy must have confirmed the hold before that server opens.
// Nothing is stored. A new leader knows no hold, and the replays that have counted on one roll back.

const (
	// longestHold counts from the opening of the primary.
	longestHold = 3 * time.Second
	// reportGrace is how long a failover's hold waits for a proxy to say whether it has lost transactions.
	reportGrace = 500 * time.Millisecond
	// lateSighting allows for an agent's heartbeat that still shows a primary which has just failed.
	lateSighting = time.Second
)

// ReplayHolds decides when the proxies of a host group hold new writes for replays.
type ReplayHolds struct {
	env      *feature.Env
	times    Timing
	presence *Presence

	mu     sync.Mutex // taken after that of Leases, and before that of Presence
	groups map[string]*groupHold
}

// outage is why no client can write to a host group.
type outage uint8

const (
	noOutage        outage = iota
	primaryDown            // the same server may open again, under the proxies' present leases
	primaryReplaced        // a switch has committed, and no proxy may write yet
)

// groupHold is what this term has seen of one host group.
type groupHold struct {
	committed uint64    // fsm.HostGroup.Committed
	served    time.Time // when clients could last write, as far as known
	outage    outage
	hold      *replayHold // nil: none
}

type replayHold struct {
	id       string
	covers   time.Time // the earliest loss that the hold protects
	opened   time.Time // zero during the outage
	failover bool
	partial  bool // some proxy may not be holding
}

func (h *ReplayHolds) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.groups = map[string]*groupHold{}
}

// For returns the hold that belongs into a proxy's grant or order, or the zero value. beat is that proxy's heartbeat.
func (h *ReplayHolds) For(group string, beat ProxyBeat) api.ReplayHold {
	h.mu.Lock()
	defer h.mu.Unlock()
	state := h.env.Store.State()
	g := state.Group(group)
	if g == nil {
		return api.ReplayHold{}
	}
	hold := h.follow(state, g).hold
	if hold == nil {
		return api.ReplayHold{}
	}
	if beat.ReplayHolds == nil {
		hold.partial = hold.partial || !beat.Silent // without a lease, an order opens nothing
		return api.ReplayHold{}
	}
	left := longestHold + h.times.Wait // the primary may open at the end of this lease
	if !hold.opened.IsZero() {
		left = longestHold - time.Since(hold.opened)
	}
	told := api.ReplayHold{ID: hold.id, LeftMS: (left + left/100).Milliseconds() + 1} // the proxy's clock may be faster
	if !hold.partial {
		told.CoversMS = time.Since(hold.covers).Milliseconds()
	}
	return told
}

// notePrimary precedes each answer to an agent of a group's primary. down says that the server is dead or not admitted (R29).
func (h *ReplayHolds) notePrimary(group, address string, down bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	state := h.env.Store.State()
	g := state.Group(group)
	if g == nil || g.Primary() != address {
		return
	}
	seen, beat := h.follow(state, g), h.presence.Agent(address)
	down = down && (beat.ReadOnly || !beat.Answers())
	switch {
	case seen.outage == primaryReplaced:
	case down && seen.outage == noOutage:
		seen.outage, seen.hold = primaryDown, nil
	case down, !beat.Answers():
	case seen.outage == primaryDown:
		if hold := seen.hold; hold != nil {
			mayWrite := func(p ProxyBeat) bool { return p.Age <= h.times.Wait && p.ReplayHolds[group] != hold.id }
			hold.partial = hold.partial || !beat.ReadOnly || h.anyProxy(state, g, mayWrite)
		}
		seen.open()
	case !beat.ReadOnly && g.Open() && time.Since(seen.served) > lateSighting:
		seen.served = time.Now().Add(-lateSighting)
	}
}

// follow begins and ends a group's hold. The caller holds mu, and has read the state under it.
func (h *ReplayHolds) follow(state *fsm.State, g *fsm.HostGroup) *groupHold {
	seen := h.groups[g.Name]
	if seen == nil { // the previous leader has seen the primary until about a lease before this term
		seen = &groupHold{committed: g.Committed, served: time.Now().Add(-h.presence.Age() - h.times.Lease - lateSighting)}
		h.groups[g.Name] = seen
	}
	if seen.committed != g.Committed || g.Step == fsm.StepPromoting {
		if seen.outage == noOutage {
			seen.hold = nil
		}
		seen.committed, seen.outage = g.Committed, primaryReplaced
	}
	if seen.hold == nil && seen.outage != noOutage {
		seen.hold = &replayHold{id: rand.Text(), covers: seen.served}
	}
	if seen.outage == primaryReplaced && g.Open() {
		s := state.Switch(g.OpenSwitch)
		seen.hold.failover = s != nil && s.Kind == fsm.KindFailover
		seen.open()
	}
	if seen.hold == nil {
		return seen
	}
	unheard := h.presence.Agent(g.Primary()).Age >= h.times.Silence()
	switch {
	case unheard && seen.outage == primaryDown, !h.needs(state, g, seen.hold): // failsafe may have opened that server
		seen.hold = nil
	case unheard && seen.outage == noOutage && h.mayBorrow(state, g, seen.hold):
		seen.hold.partial = true
	}
	return seen
}

// open ends the outage, and starts the time of the hold.
func (g *groupHold) open() {
	g.outage, g.served = noOutage, time.Now()
	if g.hold != nil {
		g.hold.opened = g.served
	}
}

// needs reports whether a hold goes on.
func (h *ReplayHolds) needs(state *fsm.State, g *fsm.HostGroup, hold *replayHold) bool {
	age := time.Since(hold.opened)
	if !hold.opened.IsZero() && age >= longestHold {
		return false
	}
	awaitsReports := hold.failover && age < reportGrace
	return h.anyProxy(state, g, func(p ProxyBeat) bool {
		reported := p.Stamps[g.Name].Generation >= g.Committed && p.Stamps[g.Name].Step > api.StepStopping
		if p.Stamps == nil { // a local proxy (R46)
			reported = p.Age < age
		}
		awaited := awaitsReports && !reported && slices.Contains(p.MayReplay, g.Name)
		return p.Fresh() && (awaited || slices.Contains(p.Replaying, g.Name))
	})
}

// mayBorrow reports whether a proxy that has not heard of the hold may ask the primary's agent for a lease (R18e).
func (h *ReplayHolds) mayBorrow(state *fsm.State, g *fsm.HostGroup, hold *replayHold) bool {
	return g.Settings.Failsafe && h.anyProxy(state, g, func(p ProxyBeat) bool {
		return p.Age >= h.times.Silence() && p.ReplayHolds[g.Name] != hold.id
	})
}

func (h *ReplayHolds) anyProxy(state *fsm.State, g *fsm.HostGroup, is func(ProxyBeat) bool) bool {
	return slices.ContainsFunc(state.AllProxies(g.Cluster), func(p *fsm.Proxy) bool {
		return p.Status != fsm.StatusUnreg && is(h.presence.Proxy(p))
	})
}
