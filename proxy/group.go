package proxy

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/distance"
	"github.com/zerokeeper/zero/transport/lease"
)

// target names a host group's primary by address, because indexes change with the configuration.
type target struct {
	Address    string `json:"address"`    // empty: unknown
	Generation uint64 `json:"generation"` // of the commit that made it primary
}

// primary converts the target for the gate. The index is unused and stays zero.
func (t target) primary() gate.Primary {
	return gate.Primary{Address: t.Address, Generation: t.Generation}
}

// is reports whether o names the same server, with no other primary in between. A generation from an order may
// exceed the commit's generation, but is never lower.
func (t target) is(o target) bool { return t.Address == o.Address && o.Generation <= t.Generation }

// groupState is the stored state of a host group.
type groupState struct {
	Stamp   api.Stamp `json:"stamp"` // the highest stamp of any order or grant so far
	Current target    `json:"current"`
	// Previous is the target before the switch of generation PreviousOf; 0: none.
	Previous   target `json:"previous"`
	PreviousOf uint64 `json:"previousOf"`
	// Peers lists the agents that lend leases, in the format of api.JoinPeers. It is empty without
	// failsafe.
	Peers string `json:"peers,omitempty"`
	// Rewound is the generation of the last rewind whose sessions have ended.
	Rewound uint64 `json:"rewound,omitempty"`
	// Greeting is the primary's latest greeting.
	Greeting mysql.ServerGreeting `json:"greeting,omitzero"`
	// Site is the group's role among sites.
	Site api.SiteRole `json:"site,omitzero"`
}

func (s groupState) known() bool { return s.Current.Address != "" }

// onDisk returns the part that must survive a restart. The step is omitted, because a proxy always
// starts held.
func (s groupState) onDisk() groupState {
	s.Stamp.Step = 0
	return s
}

// leave records the target that a switch replaces, for RollbackProxyDatasource. Before leave, a
// rollback keeps the current target.
func (s *groupState) leave(generation uint64) {
	if s.known() && s.PreviousOf != generation {
		s.Previous, s.PreviousOf = s.Current, generation
	}
}

// group is one host group on this proxy. It applies orders and grants to its gate, one at a time.
type group struct {
	name    string
	gate    *gate.Gate
	log     hclog.Logger
	serving *atomic.Bool           // the proxy is on the keepers' list, so a keeper may open the group
	poke    func()                 // triggers a heartbeat
	save    func(groupState) error // writes the state to the group's file
	rewound func() int             // ends the group's sessions, and counts them
	demoted func(api.SiteRole) int // likewise

	greeting atomic.Pointer[mysql.ServerGreeting] // the primary's latest; nil: unknown
	outage   atomic.Pointer[mysql.Outage]         // nil: the latest probe of the primary got in
	markers  atomic.Pointer[[]api.Finding]        // from the latest test logins; nil: none yet
	members  atomic.Pointer[[]api.Datasource]     // from the latest grant; nil: none yet
	readers  readers
	reads    atomic.Pointer[mysql.ReadServers] // nil: no user has read_split; replaced under mu
	site     atomic.Pointer[api.SiteRole]      // replaced under mu

	confirmed mysql.Confirmed // follows the keepers under mu
	replays   mysql.Replays   // likewise
	fresh     mysql.Freshness
	feed      mysql.Feed  // likewise
	pauses    atomic.Bool // the keepers let work wait for the next lease
	feedAsks  atomic.Bool // a reader of the binary log waits for the next heartbeat

	probed     chan struct{} // closed after the first probe of the primary
	probedOnce sync.Once

	readOnly sync.Map // bool by address, from the latest probe
	servers  sync.Map // *namedServer by address

	distances distance.Table // to its servers, from the probes
	beatTook  atomic.Int64   // a time.Duration: from the latest heartbeat to its grant

	logged atomic.Pointer[requestOutcome] // of the last failover request that was logged

	mu           sync.Mutex // held during an order or a grant, except during a drain
	write        []string   // addresses of the live configuration, by index
	read         []conf.ReadSource
	drainTimeout time.Duration
	autoFailover bool // the proxy may request failovers
	state        groupState
	last         lastGrant
	borrowed     borrowed // leases borrowed from agents while no keeper answers (R18e)
	tries        tries    // the current switch's attempts to drain (R35)
}

// admit checks that an order's stamp is not below the highest seen (R8), and has one of the given
// steps. The caller holds g.mu.
func (g *group) admit(stamp api.Stamp, steps ...uint8) error {
	if stamp.Compare(g.state.Stamp) < 0 && !ignoreStamps { // R8: stamps only rise
		return api.Errorf(api.StaleGeneration, "host group %s has seen fencing token %s, this order has %s", g.name, g.state.Stamp, stamp)
	}
	if !slices.Contains(steps, stamp.Step) {
		return api.Errorf(api.BadRequest, "host group %s: this order is not given in the step of fencing token %s", g.name, stamp)
	}
	return nil
}

// named returns the address at index, and refuses an order that names another server (R24). An
// order without an address is taken by its index alone.
func (g *group) named(index int, d api.Datasource) (string, error) {
	if index < 0 || index >= len(g.write) {
		return "", api.Errorf(api.IdentityMismatch, "host group %s has no server %d here, it has %d", g.name, index, len(g.write))
	}
	if d.Address != "" && d.Address != g.write[index] { // R24: the index may mean another server in this proxy's configuration
		return "", api.Errorf(api.IdentityMismatch, "server %d of host group %s is %s here, not %s: this proxy runs another configuration", index, g.name, g.write[index], d.Address)
	}
	return g.write[index], nil
}

// keep replaces the state, on disk first. After a failure the state is unchanged. The caller holds
// g.mu.
func (g *group) keep(next groupState) error {
	if next.onDisk() != g.state.onDisk() {
		if err := g.save(next); err != nil {
			return err
		}
	}
	g.state = next
	return nil
}

// switchTo holds the group and points it at another datasource. For the current datasource, only
// the stamp changes.
func (g *group) switchTo(stamp api.Stamp, req api.SwitchProxyDatasourceRequest) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admit(stamp, api.StepPromoting, api.StepIdle); err != nil {
		return err
	}
	address, err := g.named(req.ToIndex, req.Primary)
	if err != nil {
		return err
	}
	next := g.state
	next.Stamp = stamp
	if g.state.Current.Address != address {
		next.leave(stamp.Generation)
		next.Current = target{address, stamp.Generation}
	}
	return g.move(next)
}

// rollback holds the group and restores its target from before the stamp's generation. The order
// carries no index.
func (g *group) rollback(stamp api.Stamp) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admit(stamp, api.StepRollingBack); err != nil {
		return err
	}
	if !g.state.known() {
		return api.Errorf(api.NothingToUndo, "host group %s has no server yet, and none to return to", g.name)
	}
	g.gate.Hold() // even without a StopWriting; the keeper reopens the group
	next := g.state
	next.Stamp = stamp
	if next.PreviousOf == stamp.Generation {
		next.Current = next.Previous
	}
	if err := g.move(next); err != nil {
		return err
	}
	g.log.Info("switch rolled back here", "group", g.name, "datasource", next.Current.Address, "stamp", stamp)
	return nil
}

// move stores the state. If the target changes, move holds the gate and points it at the new
// target. The caller holds g.mu.
func (g *group) move(next groupState) error {
	moved := next.Current != g.state.Current
	if moved {
		g.gate.Hold()
	}
	if err := g.keep(next); err != nil || !moved {
		return err
	}
	if err := g.gate.SetPrimary(next.Current.primary()); err != nil {
		return fmt.Errorf("switch host group %s: %w", g.name, err)
	}
	return nil
}

// recoverWriting releases the held writes.
func (g *group) recoverWriting(stamp api.Stamp, req api.RecoverWritingProxyDatasourceRequest) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admit(stamp, api.StepIdle); err != nil {
		return err
	}
	address, err := g.named(req.Index, req.Primary)
	switch {
	case err != nil:
		return err
	case !g.state.known():
		return api.Errorf(api.NotReady, "host group %s has no server here yet: the next heartbeat names it", g.name)
	case g.state.Current.Address != address:
		return api.Errorf(api.IdentityMismatch, "host group %s points at %s here, not at %s", g.name, g.state.Current.Address, address)
	case !g.serving.Load():
		return api.Errorf(api.NotReady, "host group %s stays held: this proxy is not on the keepers' list", g.name)
	}
	next := g.state
	next.Stamp = stamp
	if req.Site.Role != "" {
		next.Site = g.takeRole(req.Site)
	}
	if err := g.keep(next); err != nil {
		return err
	}
	if !sameRole(next.Site, g.last.role) { // R39: only a grant begins a new era under the same primary, so that grant opens the group
		g.poke()
		return nil
	}
	g.confirmed.Open(g.state.Current.primary(), req.Era)
	g.confirmed.OpenHistory(g.state.Current.primary(), req.Lossless)
	g.replays.Open(g.state.Current.primary(), req.OthersReplay)
	if req.ReplayHold.ID != "" { // the order may be older than the last grant
		g.replays.Follow(req.ReplayHold)
	}
	// An order carries no lease, so the group opens on the rest of the last lease. If too little
	// remains, the next heartbeat opens the group instead. Held writes must not start only to be
	// aborted.
	g.poke()
	if g.awaitsGrant() && !ignoreStamps { // this would also stop a late order, and hide from the control that R8 is missing
		return nil
	}
	if g.gate.Until().Sub(lease.Now()) < max(renewal, 2*time.Duration(g.beatTook.Load())) { // one heartbeat may be under way
		return nil
	}
	return g.open(0)
}

// renewal is the least time allowed for a heartbeat to renew the lease.
const renewal = 100 * time.Millisecond

// open admits writes to the current target until the lease ends. Each group has its own lease: an
// answer that holds or omits the group does not reach open (R4). The caller holds g.mu.
func (g *group) open(until lease.Instant) error {
	_, wasOpen, _ := g.gate.Current()
	// R4: only an open grant passes a lease, and only for this group.
	switch err := g.gate.Open(g.state.Current.primary(), until); {
	case errors.Is(err, gate.ErrLeaseOver):
		g.poke()
		return nil
	case err != nil:
		return fmt.Errorf("open host group %s: %w", g.name, err)
	}
	if !wasOpen {
		g.log.Info("writing", "group", g.name, "datasource", g.state.Current.Address, "stamp", g.state.Stamp)
	}
	return nil
}

// grant applies a heartbeat's grant (R4). It goes by address, because the keepers' configuration
// may not have arrived yet. A stale grant is ignored. A grant for an unknown server holds the
// group. An open grant renews the lease; until is 0 without a lease.
func (g *group) grant(grant api.Grant, until lease.Instant) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if grant.Stamp.Compare(g.state.Stamp) < 0 && !ignoreStamps { // R8: stamps only rise
		return nil
	}
	foreign := !slices.Contains(g.write, grant.Primary.Address)
	passing := grant.Drain && grant.Stamp == g.tries.stamp && g.tries.passing // after LetWritesThrough, only an order to stop holds the writes again
	if foreign || !grant.Open && !passing {
		g.hold("stamp", grant.Stamp) // always safe, so it precedes the disk write
	}
	if !grant.Open {
		g.gate.ExpectFence(grant.Stamp.Step != api.StepRequested && grant.Stamp.Step != api.StepIdle)
	}
	next := g.state
	next.Stamp, next.Site, next.Rewound = grant.Stamp, g.takeRole(grant.Site), g.leaveHistory(grant)
	if !foreign {
		next.Current = g.targetOf(grant)
	}
	g.gate.HoldReads(grant.HoldReads) // after leaveHistory, so that a held read ends with its session
	if err := g.move(next); err != nil {
		return err
	}
	if !foreign {
		g.confirmed.Follow(next.Current.primary(), grant.Confirmed)
	}
	g.replays.Follow(grant.ReplayHold)
	g.keepPeers(grant)
	g.tolerate(grant)
	g.members.Store(&grant.Members)
	g.keepGreeting()
	if grant.Drain && !grant.Open && !foreign && until != 0 && g.serving.Load() {
		g.gate.Prolong(until)
	}
	switch {
	case foreign:
		return api.Errorf(api.IdentityMismatch, "host group %s is held: the keepers name %q as its primary, which is not in the configuration that runs here", g.name, grant.Primary.Address)
	case !grant.Open || until == 0 || !g.serving.Load():
		return nil
	}
	g.returned("a keeper answers again")
	g.replays.Open(next.Current.primary(), grant.OthersReplay)
	return g.open(until)
}

// leaveHistory ends the sessions and held writes of a history that a rewind gave up, before the gate can open again. They
// rely on what they have read. It returns the generation of the last rewind. The caller holds g.mu.
func (g *group) leaveHistory(grant api.Grant) uint64 {
	if grant.History == nil || grant.History.Rewound == g.state.Rewound {
		return g.state.Rewound
	}
	if g.state.known() { // a new proxy has served no earlier history
		g.gate.Hold()
		g.log.Warn("the host group was restored in place: its sessions are closed", "group", g.name, "sessions", g.rewound(), "stamp", grant.Stamp) // R31
	}
	return grant.History.Rewound
}

// hold holds the gate, and logs if the gate was open. The caller holds g.mu.
func (g *group) hold(why ...any) {
	if _, open, _ := g.gate.Current(); open {
		g.log.Info("writes are held", append([]any{"group", g.name}, why...)...)
	}
	g.gate.Hold()
}

// stop holds the group, until a grant opens it.
func (g *group) stop(why string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hold("reason", why)
}

// configure applies the group's part of a configuration. Reordering the datasources does not change
// the target.
func (g *group) configure(hg *conf.HostGroup) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.write, g.drainTimeout, g.autoFailover = hg.Addresses(), hg.Switch.DrainTimeout, hg.Switch.AutoFailover
	err := g.gate.Configure(gateConfig(hg.Switch))
	if known := g.state.known(); known && !slices.Contains(g.write, g.state.Current.Address) {
		g.hold("reason", "the configuration has no "+g.state.Current.Address)
	}
	return err
}

// start gives a new, held gate a datasource for reads: the stored target, or otherwise
// active_write.
func (g *group) start(hg *conf.HostGroup) error {
	g.site.Store(new(g.state.Site))
	g.last.role = g.state.Site
	g.confirmed.AskWith(g.poke)
	g.replays.AskWith(g.poke)
	reads := g.state.Current
	if !slices.Contains(g.write, reads.Address) {
		if hg.ActiveWrite >= len(g.write) {
			return errors.New("active_write names no server")
		}
		reads = target{Address: g.write[hg.ActiveWrite]}
	}
	return g.gate.SetPrimary(reads.primary())
}

// addressOf returns the datasource at an index. indexOf is the inverse, and returns -1 for an
// unknown address.
func (g *group) addressOf(index int) (string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.named(index, api.Datasource{})
}

func (g *group) indexOf(address string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Index(g.write, address)
}

func (g *group) snapshot() groupState {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state
}

func gateConfig(s conf.Switch) gate.Config {
	return gate.Config{HoldTimeout: s.HoldTimeout, MaxHeld: s.MaxHeld, MaxHeldBytes: s.MaxHeldBytes}
}
