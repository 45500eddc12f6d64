package fleet

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Presence holds the last heartbeats of one term, on the monotonic clock. Silence counts from the term's start, so an
// election expires no proxy or agent early.
type Presence struct {
	lease time.Duration

	deciding sync.RWMutex // locked by expire, read-locked by heartbeats; taken before mu

	mu        sync.Mutex
	since     time.Time // the term's start
	proxies   map[string]proxyEntry
	replaying map[string]bool // the keys of proxies with Replaying, so that an answer need not search all
	agents    map[string]agentEntry
}

type proxyEntry struct {
	at   time.Time
	beat api.ProxyHeartbeatRequest
	gap  Gap

	leaseless map[string]time.Time // never changed once stored
}

type agentEntry struct {
	at   time.Time
	beat api.AgentHeartbeatRequest
	gap  Gap
	dead int // consecutive heartbeats that reported the server dead

	returned time.Time // see AgentBeat
	died     time.Time // of the first of those heartbeats

	before, appliedBefore string    // GTID positions in the previous heartbeat
	moved                 time.Time // when the received position last changed

	shut      bool      // the server is running and read-only
	delayed   bool      // see AgentBeat
	confirmed api.Stamp // an order below this stamp made the server writable
}

// Contact says when a proxy or agent was last heard.
type Contact struct {
	Heard  bool          // a heartbeat came in this term
	Age    time.Duration // of that heartbeat; without one, of the term
	Silent bool          // Age exceeds a lease
	Gap    Gap           // the last one in this term; zero: none
}

// Gap is a time in which several heartbeats in a row were lost.
type Gap struct{ From, To time.Time }

// nextGap returns the last gap of a holder whose heartbeat has just come. previous is when the one before came, if any did.
func (p *Presence) nextGap(last Gap, previous time.Time) Gap {
	gap := Gap{From: cmp.Or(previous, p.since), To: now()}
	if gap.To.Sub(gap.From) < p.lease*3/4 {
		return last
	}
	return gap
}

// Fresh reports whether a heartbeat came within the last lease.
func (c Contact) Fresh() bool { return c.Heard && !c.Silent }

// FellSilent reports whether heartbeats came in this term, and have stopped for a lease.
func (c Contact) FellSilent() bool { return c.Heard && c.Silent }

// ProxyBeat is a proxy's last heartbeat. The request is empty unless the proxy was heard.
type ProxyBeat struct {
	api.ProxyHeartbeatRequest
	Contact
	// LeaselessSince says, by host group, since when the proxy has had the same stamp and no lease.
	LeaselessSince map[string]time.Time
}

// AgentBeat is an agent's last heartbeat. The request is empty unless the agent was heard.
type AgentBeat struct {
	api.AgentHeartbeatRequest
	Contact
	DeadBeats      int           // consecutive heartbeats that reported the server dead
	Died           time.Time     // when the first of them came
	Returned       time.Time     // when this leader saw a new process of the server answer; zero: never
	PositionBefore string        // GTID position one heartbeat earlier
	AppliedBefore  string        // applied position of that heartbeat
	Unmoved        time.Duration // how long the server has received nothing new

	shut    bool // see agentEntry
	delayed bool // the heartbeat ended a gap, so it may be as old as that
}

// Answers reports whether a fresh heartbeat says that the server answers its agent.
func (b AgentBeat) Answers() bool { return b.Fresh() && b.MySQL.Status == 1 }

// JustStarted reports whether a failed login to the server may be older than its start. Proxies and agents repeat one within seconds.
func (b AgentBeat) JustStarted() bool {
	const within = 5 * time.Second
	young := b.Started != 0 && time.Duration(b.UptimeS)*time.Second < within
	return young || time.Since(b.Returned) < within
}

// failedToReach reports whether the agent's last attempt on another server, or on its agent, has failed.
func (b AgentBeat) failedToReach(address string) bool {
	failed := func(t api.Trial) bool { return t.Address == address && t.Error != "" }
	return b.NoFollow[address] != "" || b.Rehearsal != nil && slices.ContainsFunc(b.Rehearsal.Trials, failed)
}

// now is the clock for silence.
func now() time.Time {
	if control.WallClock {
		return time.Now().Round(0) // without its monotonic reading
	}
	return time.Now()
}

// Reset forgets all heartbeats, and counts silence from now.
func (p *Presence) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.since = now()
	p.proxies, p.agents = map[string]proxyEntry{}, map[string]agentEntry{}
	p.replaying = map[string]bool{}
}

// Age is the time since the term began or the keeper resumed.
func (p *Presence) Age() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.since)
}

// Proxy returns a proxy's last heartbeat.
func (p *Presence) Proxy(row *fsm.Proxy) ProxyBeat {
	p.mu.Lock()
	defer p.mu.Unlock()
	e, heard := p.proxies[ProxyKey(row.Cluster, row.ID)]
	return ProxyBeat{e.beat, p.contact(e.at, e.gap, heard), e.leaseless}
}

// Agent returns the last heartbeat of a datasource's agent.
func (p *Presence) Agent(address string) AgentBeat {
	p.mu.Lock()
	defer p.mu.Unlock()
	e, heard := p.agents[address]
	return AgentBeat{
		AgentHeartbeatRequest: e.beat, Contact: p.contact(e.at, e.gap, heard),
		DeadBeats: e.dead, Died: e.died, Returned: e.returned, PositionBefore: e.before, AppliedBefore: e.appliedBefore, Unmoved: time.Since(e.moved), shut: e.shut,
		delayed: e.delayed,
	}
}

// The caller of contact must hold the lock.
func (p *Presence) contact(at time.Time, gap Gap, heard bool) Contact {
	if !heard {
		at = p.since
	}
	age := time.Since(at)
	return Contact{Heard: heard, Age: age, Silent: age > p.lease, Gap: gap}
}

func (p *Presence) beatProxy(key string, beat api.ProxyHeartbeatRequest) {
	p.deciding.RLock()
	defer p.deciding.RUnlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	last, e := p.proxies[key], proxyEntry{at: now(), beat: beat, leaseless: map[string]time.Time{}}
	e.gap = p.nextGap(last.gap, last.at)
	for _, group := range beat.Leaseless {
		e.leaseless[group] = e.at
		if since, still := last.leaseless[group]; still && last.beat.Stamps[group] == beat.Stamps[group] && e.at.Sub(last.at) < p.lease {
			e.leaseless[group] = since
		}
	}
	p.proxies[key] = e
	if len(beat.Replaying) > 0 {
		p.replaying[key] = true
	} else {
		delete(p.replaying, key)
	}
}

// OthersReplaying lists the host groups in which another proxy than self has transactions to replay.
func (p *Presence) OthersReplaying(self *fsm.Proxy) (groups []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key := range p.replaying {
		if e, heard := p.proxies[key]; !p.contact(e.at, e.gap, heard).Fresh() {
			delete(p.replaying, key)
		} else if key != ProxyKey(self.Cluster, self.ID) {
			groups = append(groups, e.beat.Replaying...)
		}
	}
	return groups
}

func (p *Presence) beatAgent(address string, beat api.AgentHeartbeatRequest) {
	beat.Findings = finding.Bound(beat.Findings)
	p.deciding.RLock()
	defer p.deciding.RUnlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.agents[address]
	e := agentEntry{at: now(), beat: beat, before: last.beat.Position, appliedBefore: last.beat.Applied, moved: last.moved, confirmed: last.confirmed}
	e.gap = p.nextGap(last.gap, last.at)
	e.delayed = e.gap != last.gap && !last.at.IsZero()
	e.shut = beat.MySQL.Status == 1 && beat.ReadOnly && beat.Stamp.Compare(last.confirmed) >= 0
	e.returned = last.returned
	if !last.at.IsZero() && beat.MySQL.Status == 1 && (last.beat.Dead || beat.Started != last.beat.Started) {
		e.returned = e.at
	}
	if beat.Dead {
		e.dead, e.died = last.dead+1, cmp.Or(last.died, e.at)
	}
	if e.moved.IsZero() || beat.Received != last.beat.Received {
		e.moved = e.at
	}
	p.agents[address] = e
}

// Confirm notes that a switch's order made a server writable. Heartbeats stamped before that switch's end may predate the
// order, so they cannot mark the server read-only.
func (p *Presence) Confirm(address string, epoch, generation uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e, heard := p.agents[address]; heard {
		e.shut, e.delayed, e.confirmed = false, false, api.Stamp{Epoch: epoch, Generation: generation, Step: api.StepIdle}
		p.agents[address] = e
	}
}

// forget drops the heartbeats of unlisted proxies and agents.
func (p *Presence) forget(state *fsm.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	listed := map[string]bool{}
	for _, row := range state.AllProxies("") {
		listed[ProxyKey(row.Cluster, row.ID)] = true
	}
	maps.DeleteFunc(p.proxies, func(key string, _ proxyEntry) bool { return !listed[key] })
	maps.DeleteFunc(p.agents, func(address string, _ agentEntry) bool { return state.Agent(address) == nil })
}
