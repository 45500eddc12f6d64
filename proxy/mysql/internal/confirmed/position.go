package confirmed

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// maxDomains bounds the GTID domains of a position, because a privileged client may choose any number of them.
const maxDomains = 256

// Position is the confirmed position of one host group. The zero value has no era, and records nothing. Any goroutine may call
// Begin and Report. Calls of Follow, Open and OpenHistory must not overlap.
type Position struct {
	current    atomic.Pointer[era]
	history    atomic.Pointer[primaryHistory]
	heartbeats *heartbeats // nil: no keepers
}

// era holds the commits of one primary, in one of the keepers' eras.
type era struct {
	name    string
	primary gate.Primary
	untold  atomic.Uint64 // commits whose GTID is unknown

	mu      sync.Mutex
	last    []gtid.ID // of each MariaDB domain; apart from set, so that a commit allocates nothing
	set     gtid.Set
	covered uint64 // how many of the untold commits precede a known one
}

// Follow takes a grant. Another era ends the position. The proxy also keeps what the other proxies have confirmed, so that the
// next leader learns it even if they are gone.
func (p *Position) Follow(primary gate.Primary, all api.Confirmed) {
	p.history.Store(&primaryHistory{primary, History{all.Lossless}, all.Alone})
	p.follow(primary, all)
}

func (p *Position) follow(primary gate.Primary, all api.Confirmed) {
	if all.Era == "" {
		return // the leader is older; the next one knows whether the era has lasted
	}
	e := p.current.Load()
	if e == nil || e.name != all.Era || !e.primary.Same(primary) {
		e = &era{name: all.Era, primary: primary}
		p.current.Store(e)
	}
	if set, err := gtid.Parse(all.Position); err == nil {
		Commit{era: e}.Within(set)
	}
}

// Open takes the era from the order that opens a new primary. For a known primary it does nothing, because the order may be
// older than the last grant.
func (p *Position) Open(primary gate.Primary, name string) {
	if e := p.current.Load(); e == nil || !e.primary.Same(primary) {
		p.follow(primary, api.Confirmed{Era: name})
	}
}

// Report returns the position for the keepers.
func (p *Position) Report() api.Confirmed {
	e := p.current.Load()
	if e == nil {
		return api.Confirmed{}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return api.Confirmed{Era: e.name, Position: e.set.Union(gtid.PositionOf(e.last...)).String(), Partial: e.untold.Load() > e.covered}
}

// Commit records what one statement commits. Call its methods before the client gets the OK. The zero value records nothing.
type Commit struct {
	era    *era
	untold uint64 // of the era, when the statement was sent
}

// Begin is called before a statement is sent to a server. p may be nil.
func (p *Position) Begin(server gate.Primary) Commit {
	if p == nil {
		return Commit{}
	}
	e := p.current.Load()
	if e == nil || !e.primary.Same(server) {
		return Commit{}
	}
	return Commit{e, e.untold.Load()}
}

// Logged records MariaDB's @@last_gtid.
func (c Commit) Logged(lastGTID string) {
	e := c.era
	if e == nil {
		return
	}
	id, err := gtid.ParseID(lastGTID)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch i := slices.IndexFunc(e.last, func(last gtid.ID) bool { return last.Domain == id.Domain }); {
	case err != nil, i < 0 && len(e.last) == maxDomains:
		c.Untold()
		return
	case i < 0:
		e.last = append(e.last, id)
	case id.Seq > e.last[i].Seq:
		e.last[i] = id
	}
	e.covered = max(e.covered, c.untold)
}

// Within records a set of committed transactions that includes the statement's.
func (c Commit) Within(set gtid.Set) {
	e := c.era
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.set.Covers(set) {
		if set = e.set.Union(set); set.Err() != nil {
			c.Untold()
			return
		}
		e.set = set
	}
	e.covered = max(e.covered, c.untold)
}

// Untold records that the statement may have committed under an unknown GTID. The position is partial until the commit of a
// later statement or result, which follows it in the binary log.
func (c *Commit) Untold() {
	if c.era != nil {
		c.untold = c.era.untold.Add(1)
	}
}
