package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package takes from the keeper and from other components.
type Needs struct {
	Env         *feature.Env
	Times       fleet.Timing
	Waits       Waits
	Entries     Entries
	Presence    Presence
	Connections Connections
	Voters      Voters
	Leases      Leases
	Proofs      Proofs
	Replicas    Replicas
	Hooks       Hooks
	ReplayHolds ReplayHolds
	// LookForUnlogged compares what a group's primary has lately changed outside its binary log, and reports whether that has
	// ended within a few seconds. It must precede a hand-over's switch, because comparisons give way to an open one.
	LookForUnlogged func(ctx context.Context, group string) (ended bool)
	// OfferHolds fails if the other site's consent to a promotion is too old. The keeper sets it before the first term.
	OfferHolds func(*fsm.HostGroup) error
	// WithoutHousekeeping takes from some transactions of an outside source those of its provider. The keeper sets it likewise.
	WithoutHousekeeping func(context.Context, *fsm.HostGroup, gtid.Set) gtid.Set
}

// ReplayHolds says whether new writes wait for replays: see [fleet.ReplayHolds].
type ReplayHolds interface {
	For(group string, beat fleet.ProxyBeat) api.ReplayHold
}

// Entries is the part of the store that only a driver needs. keeper.Store explains it.
type Entries interface {
	ProposeRowInTerm(ctx context.Context, term uint64, row ...fsm.Command) ([]fsm.Result, error)
	Settled(ctx context.Context) (*fsm.State, error)
}

// Presence has the last heartbeats: see [fleet.Presence].
type Presence interface {
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
	OthersReplaying(self *fsm.Proxy) []string
	Age() time.Duration
	Confirm(address string, epoch, generation uint64)
}

// Connections carries orders: see [fleet.Connections].
type Connections interface {
	HasAgent(address string) bool
	HasProxy(p *fsm.Proxy) bool
	OrderAgent(ctx context.Context, address, name string, meta wire.Meta, body, answer any) error
	OrderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body, answer any) error
}

// Voters says which proxies take part in a switch: see [fleet.Voters].
type Voters interface {
	Named(state *fsm.State, cluster string) []*fsm.Proxy
	Passing(state *fsm.State, p *fsm.Proxy) bool
	Active(state *fsm.State, cluster string) []*fsm.Proxy
	Holders(state *fsm.State, cluster string) []*fsm.Proxy
	Lapsed(p *fsm.Proxy) bool
}

// Leases says when a lease has certainly expired (R2): see [fleet.Leases]. A switch grants nothing.
// The driver may ask only after the step that holds the group is applied, and a delayed hold has begun.
type Leases interface {
	AgentLeft(address, group string) time.Duration
	ProxyLeft(p *fsm.Proxy, group string) time.Duration
	DelayHold(switchID string, term uint64) (hold func())
}

// Proofs lets a switch's entries serve as proofs of leadership (R1): see [fleet.Proofs].
type Proofs interface {
	ByEntry() (proven func(error))
	Hurry()
}

// Replicas says what a failover must not lose: see [replicas.Record].
type Replicas interface {
	Marks(g *fsm.HostGroup) []fsm.Received
	NoteConfirmed(cluster, group string, report api.Confirmed)
	Confirmed(g *fsm.HostGroup) api.Confirmed
	WithConfirmed(g *fsm.HostGroup, marks []fsm.Received) []fsm.Received
	Complete(g *fsm.HostGroup, primary api.AgentHeartbeatRequest) bool
	Shortfall(g *fsm.HostGroup) string
	Stranger(state *fsm.State, g *fsm.HostGroup) fsm.Stranger
	StrangerRisk(group, received string) string
	PrimaryHad(g *fsm.HostGroup) gtid.Set
	NoteShutdown(ctx context.Context, g *fsm.HostGroup, closedLog string) error
	ShutdownRisk(g *fsm.HostGroup, has gtid.Set) string
}

// Hooks tells the keeper's hooks about switches.
type Hooks interface {
	// Changed says that a switch's record has changed. It returns at once.
	Changed(id string)
	// Ask runs the hooks that may veto a switch, and fails on a veto.
	Ask(ctx context.Context, term uint64, s *fsm.Switch) error
	// Vetoes names those hooks.
	Vetoes() []string
}

// Waits holds a switch's timeouts that are not configurable.
type Waits struct {
	Grace   time.Duration // round trip, added to an order's own wait
	Role    time.Duration // one attempt to promote, restore or follow
	Point   time.Duration // pointing a slow proxy at a datasource, while all others wait
	Inform  time.Duration // an order that the next heartbeat would repeat
	Restore time.Duration // reopening the old primary; heartbeats take over afterwards
	Repoint time.Duration // ordering replicas to follow; heartbeats take over afterwards
	Sweep   time.Duration // between checks for open switches without a driver
	Ahead   time.Duration // how long an entry waits to be written with the next step's; about the time that this saves
	Release time.Duration // the held writes commit before the remaining servers are repointed
}

// DefaultWaits are the timeouts outside tests.
var DefaultWaits = Waits{
	Grace: time.Second, Role: 10 * time.Second, Point: 250 * time.Millisecond, Inform: 2 * time.Second,
	Restore: 5 * time.Second, Repoint: 10 * time.Second, Sweep: time.Second,
	Ahead: 5 * time.Millisecond, Release: 25 * time.Millisecond,
}
