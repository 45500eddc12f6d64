package proxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// Proxy is one zeroproxy's view of its cluster. It is the data plane's directory of users and host
// groups.
type Proxy struct {
	cfg         Config
	log         hclog.Logger
	incarnation string
	store       *store
	handlers    wire.Handlers

	live     atomic.Pointer[live]
	serving  atomic.Bool   // the keepers list this proxy, so switches wait for it; see standing
	answered atomic.Int64  // time of the keepers' last answer, relative to started
	leaseMS  atomic.Int64  // length of the lease that the last answer granted
	started  time.Time     // for monotonic time
	wake     chan struct{} // a heartbeat is due now
	clients  Clients       // of the data plane; nil: none
	peers    Lenders       // agents that lend leases; nil: no borrowing

	// dial connects probes and test logins to a server. It is nil, which means TCP, except in tests in simulated time.
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	dialled      sync.Map // has the servers that a client or a vote has connected to since the probes' last login there
	restedProbes sync.Map // has each *keptProbe whose last login may be from before the keepers' rest

	rehearsal *drill.Schedule
	line      succession

	conflict atomic.Pointer[string] // why the keepers refuse this proxy's name; nil: they do not

	applying sync.Mutex // one configuration is applied at a time
	kept     kept       // guarded by applying

	turn sync.Mutex // one unregistration or activation at a time; taken before mu

	mu        sync.Mutex
	standing  standing
	confError string // why a configuration was refused
	retry     configRetry
	probers   map[string]*prober
	run       context.Context // ends the probers; nil before Run
	link      Link            // to the keepers, nil before Run
	voters    []api.Voter     // the keepers that could become the next leader
}

// Open creates a proxy and locks its data directory until Close. A stored configuration serves
// reads at once, and writes wait for a lease (R11). If that configuration is unusable, the proxy
// logs the error and waits for another. Errors include ErrForeign, durable.ErrInUse and
// durable.ErrDamaged.
func Open(cfg Config) (*Proxy, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	store, err := openStore(cfg)
	if err != nil {
		return nil, err
	}
	keep, err := store.configs(cfg.Cluster)
	if err != nil {
		return nil, errors.Join(err, store.close())
	}
	p := &Proxy{
		cfg: cfg, log: cfg.Logger, store: store, kept: keep, incarnation: newIncarnation(), started: time.Now(),
		wake: make(chan struct{}, 1), standing: standing{status: api.StatusReady}, probers: map[string]*prober{},
	}
	p.rehearsal = drill.New(cfg.RehearseEvery, p.checks, func() bool { return false })
	p.live.Store(&live{})
	p.line.beside.Store(cfg.Successor)
	p.handlers = p.handlerTable()
	if v := keep.Applied; v != nil {
		p.applying.Lock()
		defer p.applying.Unlock()
		if err := p.apply(*v); err != nil {
			p.log.Error("the configuration of the last run cannot be used; waiting for a keeper to bring another", "config", v.ConfigID, "error", err)
		} else {
			p.log.Info("serving reads with the configuration of the last run until a keeper answers", "config", v.ConfigID)
		}
	}
	return p, nil
}

func newIncarnation() string {
	var random [8]byte
	rand.Read(random[:]) // never fails
	return hex.EncodeToString(random[:])
}

// Close unlocks the data directory. Call it after Run has returned.
func (p *Proxy) Close() error { return p.store.close() }

// Handler answers the keepers' orders.
func (p *Proxy) Handler() wire.Handler {
	return access.Guard(access.JudgeOrder, p.handlers, p.cfg.Logger)
}

// Hello introduces the proxy to a keeper.
func (p *Proxy) Hello() api.HelloRequest {
	return api.HelloRequest{Version: api.ProtocolVersion, Role: api.RoleProxy, ID: p.cfg.ID, Cluster: p.cfg.Cluster, Incarnation: p.incarnation, Address: p.cfg.Address}
}

// LookupUser finds an account that clients log in with. A user whose password is unreadable is not found.
func (p *Proxy) LookupUser(name string) (mysql.User, bool) {
	u, ok := p.live.Load().users[name]
	return u, ok
}

// LookupGroup finds a host group.
func (p *Proxy) LookupGroup(name string) (mysql.Group, bool) {
	now := p.live.Load()
	g, ok := now.groups[name]
	if !ok {
		return mysql.Group{}, false
	}
	a, address, keys := now.accounts[name], now.clientAddress[name], now.keys[name]
	return mysql.Group{Name: name, ClientAddress: address.passed, AddressOptional: address.optional, CheckKey: keys.check, PasswordKey: keys.password,
		Gate: g.gate, Reads: g.reads.Load(), TLS: a.tls, EnforceRequireSSL: a.byAuthority,
		Greeting: g.greeting.Load(), Outage: g.outage.Load(), Flavor: now.flavors[name], User: a.user, Password: a.password,
		RefusalAsDeadlock: now.refusalAsDeadlock, Site: g.role(),
		Pool: now.pools[name], Feed: &g.feed, Confirmed: &g.confirmed, Replays: &g.replays, Fresh: &g.fresh, Distances: &g.distances}, true
}

var _ mysql.Directory = (*Proxy)(nil)

func (p *Proxy) group(name string) (*group, error) {
	now := p.live.Load()
	g, ok := now.groups[name]
	if !ok {
		return nil, api.Errorf(api.NoSuchGroup, "no host group %q on this proxy: it runs configuration %q", name, now.ConfigID)
	}
	return g, nil
}

// Ready returns nil if a configuration is applied and the proxy is on the keepers' list. The proxy
// stays ready while no keeper answers, because it can still serve clients. Silence reports such an
// outage.
func (p *Proxy) Ready() error {
	if why := p.conflict.Load(); why != nil {
		return errors.New(*why)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.standing.stopped != "":
		return errors.New(p.standing.stopped)
	case p.standing.status == api.StatusUnreg:
		return fmt.Errorf("unregistered: `zeroctl proxy activate %s` brings it back", p.cfg.ID)
	case p.live.Load().conf == nil && p.confError != "":
		return fmt.Errorf("no configuration can be used here: %s", p.confError)
	case p.live.Load().conf == nil:
		return fmt.Errorf("no configuration yet: is one published for cluster %s?", p.cfg.Cluster)
	case p.standing.status != api.StatusUp:
		return errors.New("no keeper has put this proxy on its list yet: reads are served, writes are held")
	}
	return nil
}

// Silence is how long no keeper has answered.
func (p *Proxy) Silence() time.Duration {
	return time.Since(p.started) - time.Duration(p.answered.Load())
}

// GroupView is a host group for metrics.
type GroupView struct {
	Name     string
	Primary  string
	Open     bool
	InFlight int
	Held     int
	Lease    time.Duration // remaining; 0: none
	// Lent: the group has written on an agent's leases since LentSince.
	Lent      bool
	LentSince time.Time
	// CutOff: the group has no lease, and no keeper answers. CutOffReads counts the reads that were served at such times.
	CutOff      bool
	CutOffReads uint64
}

// Groups returns the current host groups, sorted by name.
func (p *Proxy) Groups() []GroupView {
	groups := p.live.Load().groups
	views := make([]GroupView, 0, len(groups))
	for name, g := range groups {
		primary, open, _ := g.gate.Current()
		held, _ := g.gate.Held()
		cutOff, _ := g.fresh.CutOff(g.gate)
		views = append(views, GroupView{Name: name, Primary: primary.Address, Open: open, InFlight: g.gate.InFlight(), Held: held,
			Lease: max(0, lease.Until(g.gate.Until())), Lent: !g.lentSince().IsZero(), LentSince: g.lentSince(), CutOff: cutOff, CutOffReads: g.fresh.Served()})
	}
	slices.SortFunc(views, func(a, b GroupView) int { return cmp.Compare(a.Name, b.Name) })
	return views
}

// Run sends heartbeats, probes servers, rehearses and borrows leases until ctx ends. Call it once.
func (p *Proxy) Run(ctx context.Context, link Link) {
	p.mu.Lock()
	p.run, p.link = ctx, link
	p.mu.Unlock()
	p.reprobe()
	var lending sync.WaitGroup
	lending.Go(func() { p.borrow(ctx) })
	lending.Go(func() { p.keepSecrets(ctx) })
	lending.Go(func() { p.rehearsal.Run(ctx) })
	lending.Go(func() { p.watchService(ctx, link) })
	lending.Go(func() { p.logCutOffReads(ctx) })
	p.beat(ctx, link)
	lending.Wait()
	p.stopProbers()
}

// poke triggers a heartbeat.
func (p *Proxy) poke() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}
