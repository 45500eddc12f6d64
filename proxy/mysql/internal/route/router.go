package route

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// linger is how long an unused connection stays open.
const linger = 10 * time.Second

// Config connects a Router to its host group.
type Config struct {
	Context context.Context // ends all questions
	Gate    *gate.Gate
	// Dial logs in with the host group's own account, within a timeout.
	Dial func(ctx context.Context, address string) (*backend.Conn, error)
	// Go starts a goroutine that the caller waits for before Close.
	Go  func(func())
	Log hclog.Logger
	// Budget counts the connections for reads of all host groups.
	Budget *Budget
	// Standby reports whether the primary is meant to be read-only.
	Standby func() bool
}

// List is the keepers' list of the servers that may serve a group's reads. It has the fields of mysql.ReadServers.
type List struct {
	Primary   gate.Primary
	PrimaryID string
	Until     lease.Instant
	Servers   []api.ReadServer
}

// Need is how fresh a read must be.
type Need struct {
	// Staleness is the age of the oldest write that the read may miss. With 0 it misses none.
	Staleness time.Duration
	// Since overrides Staleness: the read sees all writes before this moment.
	Since lease.Instant
	// OwnIsolation: the session has replaced the primary's default isolation level.
	OwnIsolation bool
}

// Router routes the reads of one host group. Its methods may be called from any goroutine.
type Router struct {
	Conns    ConnPool
	Views    Views
	Locks    TableLocks
	Openings Openings

	cfg        Config
	generation atomic.Pointer[generation]
	mu         sync.Mutex // replaces generation

	readers readerReplicas

	questions     atomic.Uint64
	onPrimary     [reasons]atomic.Uint64
	served        sync.Map    // *atomic.Uint64 by address
	transactions  sync.Map    // *atomic.Int64 by address
	transacts     atomic.Bool // a transaction has asked for a replica
	released      sync.Map    // lease.Instant by address: when a report last called the server unfit
	unreadFilters sync.Map    // bool by address: the last login to that MySQL replica could not read its filters
}

// New returns a router without connections.
func New(cfg Config) *Router { return &Router{cfg: cfg, Conns: ConnPool{budget: cfg.Budget}} }

// current returns the generation of the gate's primary.
func (r *Router) current() *generation {
	primary, _, _ := r.cfg.Gate.Current()
	if g := r.generation.Load(); g != nil && g.primary.Same(primary) {
		return g
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	primary, _, _ = r.cfg.Gate.Current()
	g := r.generation.Load()
	if g == nil || !g.primary.Same(primary) {
		if g != nil {
			g.end()
		}
		g = newGeneration(r, primary)
		r.generation.Store(g)
	}
	return g
}

// admits says why a list allows no read on a replica now.
func (g *generation) admits(list *List) Reason {
	switch {
	case !g.leased():
		return NoLease
	case list == nil || !list.Primary.Same(g.primary) || lease.Now() >= list.Until:
		return NoReplica
	}
	return None
}

// recordedReplica returns a recorded replica without trouble, or nil.
func (g *generation) recordedReplica(list *List) *replica {
	for i := range list.Servers {
		if s := &list.Servers[i]; s.Recorded && s.Unfit == "" {
			if p := g.replica(s); p.state() == None {
				return p
			}
		}
	}
	return nil
}

// candidate is a replica that may be chosen.
type candidate struct {
	*replica
	weight int
	lags   bool
	tier   int
}

// candidates appends the read servers that are worth a question to the primary. The reason is why another one is not.
func (g *generation) candidates(found []candidate, list *List, need Need) (_ []candidate, missing Reason) {
	missing = NoReplica
	furthest := list.primaryTier()
	for i := range list.Servers {
		s := &list.Servers[i]
		if s.Weight == 0 || s.Unfit != "" {
			continue
		}
		switch p := g.replica(s); {
		case s.Tier > furthest:
			if missing == NoReplica { // a near replica's trouble says more
				missing = Far
			}
		case !s.Recorded && g.recordedReplica(list) == nil:
			missing = Doubt
		default:
			if why := p.state(); why == None || why == Lag && need.Staleness > 0 {
				found = append(found, candidate{p, s.Weight, why == Lag, s.Tier})
			} else {
				missing = why
			}
		}
	}
	return found, missing
}

// Choose draws by weight among the nearest replicas that have all the writes that a read needs.
func (r *Router) Choose(list *List, need Need) (Choice, Reason) {
	g := r.current()
	if why := g.admits(list); why != None {
		r.Conns.Keep(nil) // a replica that is being promoted needs its connections for the sessions
		return Choice{}, why
	}
	found, missing := g.candidates(make([]candidate, 0, 8), list, need)
	if len(found) == 0 {
		return Choice{}, missing
	}
	want, why := g.wanted(list, need)
	if why != None {
		return Choice{}, why
	}
	found = slices.DeleteFunc(found, func(c candidate) bool { return c.lags && c.known(want.position, 0) != None })
	if len(found) == 0 {
		return Choice{}, Lag
	}
	p := draw(nearest(found))
	return Choice{p, want}, p.reach(want.position, 0)
}

// wanted is target, unless the primary's answer rules replicas out.
func (g *generation) wanted(list *List, need Need) (*sample, Reason) {
	want, why := g.target(need)
	switch {
	case why != None:
		return nil, why
	case want.serverID != list.PrimaryID: // R24
		return nil, Doubt
	case want.defaults == ReadUncommitted && !need.OwnIsolation:
		return nil, Isolation
	}
	return want, None
}

func draw(found []candidate) *replica {
	total := 0
	for _, c := range found {
		total += c.weight
	}
	i := 0
	for n := rand.IntN(total); n >= found[i].weight; i++ {
		n -= found[i].weight
	}
	return found[i].replica
}

// Sweep closes the connections that are unused, or that lead to a server which serves no reads now. list may be nil.
func (r *Router) Sweep(list *List) {
	g := r.current()
	g.closeIdle(linger)
	if g.admits(list) != None {
		list = nil
	}
	r.Conns.Keep(list)
}

// Close closes all unused connections. Reads that still run close theirs when they end.
func (r *Router) Close() {
	r.Conns.close()
	r.current().end()
}
