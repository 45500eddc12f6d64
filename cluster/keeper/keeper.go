package keeper

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/events"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/cluster/keeper/internal/trends"
	"github.com/zerokeeper/zero/cluster/keeper/monitor"
	"github.com/zerokeeper/zero/cluster/keeper/sections"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Store is the replicated state (package cluster's Node), with two more methods for the switch driver.
type Store interface {
	feature.Store
	// ProposeRowInTerm proposes commands that each depend on the one before.
	// It returns the results of those that were certainly applied.
	ProposeRowInTerm(ctx context.Context, term uint64, row ...fsm.Command) ([]fsm.Result, error)
	// Settled is Linearizable after every proposal in doubt has been decided.
	Settled(ctx context.Context) (*fsm.State, error)
}

// Group is the keeper's membership (package cluster's Node).
type Group interface {
	Status() api.NodeStatusAnswer
	Members() []api.Member
	TransferLeadership(ctx context.Context, to string) error
	// RemoveMember removes a keeper. To remove itself, a leader transfers leadership and returns NotLeader.
	RemoveMember(ctx context.Context, who string) error
	HandleDiscover(ctx context.Context, req api.KeeperDiscoverRequest) (api.KeeperDiscoverAnswer, error)
	HandleJoin(ctx context.Context, req api.KeeperJoinRequest) error
}

// Leadership runs duties while this keeper leads.
type Leadership interface {
	Leader() api.LeaderHint
	Lead(ctx context.Context, duties func(ctx context.Context, term uint64) error) error
}

// Peer calls one keeper, without redirect.
type Peer interface {
	CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// Keeper answers the fleet and, while it leads, drives it.
type Keeper struct {
	cfg      Config
	env      *feature.Env
	term     term
	handlers wire.Handlers
	features []feature.Feature // the components too
	components
	monitor *monitor.Feature
	events  *events.Log
	trends  *trends.Store

	saving sync.Mutex // held while a snapshot is sent to an operator
}

// New returns a Keeper that answers requests at once. Run starts the leader's duties.
func New(cfg Config) (*Keeper, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	k := &Keeper{cfg: cfg}
	k.env = &feature.Env{
		Store: cfg.Store, Log: cfg.Logger, Now: cfg.Now, CallAt: cfg.Peer.CallAt,
		Members: cfg.Group.Members, Leader: cfg.Leadership.Leader, Leads: k.leads, Trust: cfg.Trust, JoinCA: cfg.JoinCA,
		Name:     sync.OnceValue(func() string { return cfg.Group.Status().Name }),
		MemberID: sync.OnceValue(func() string { return cfg.Group.Status().MemberID }),
	}
	k.events = events.New(k.env, k.term.current, cfg.StartEvents)
	k.components = newComponents(cfg, k.env, &k.term)
	k.env.Resume, k.env.Agents, k.env.Fleet = k.fleet.Voters.Resume, agentsLink{k.fleet, k.replicas, new(stops.Claims)}, k.health.Fleet
	k.env.NoteTwin, k.env.NotePlain = k.fleet.Names.NoteTwin, k.roster.Callers.Note
	k.handlers = k.handlerTable()
	var err error
	if k.monitor, err = monitor.New(k.env, cfg.Monitor); err != nil {
		return nil, err
	}
	k.health.Zabbix, k.events.OnCrash = k.monitor.Findings, k.health.Crashed
	files := cfg.Monitor.History
	k.trends = trends.New(trends.Needs{Env: k.env, Presence: k.fleet.Presence, On: cfg.Trends, Dir: files.Dir, KeepFree: files.KeepFree})
	k.health.Watch, k.events.LastLed = k.events.WatchFindings, k.trends.LastLed
	for _, f := range slices.Concat(k.components.list(), features(k.env, k.sites), []feature.Feature{k.monitor, k.events, k.trends, k.longWork()}) {
		if err := k.add(f); err != nil {
			k.monitor.Close()
			return nil, err
		}
	}
	k.fleet.Names.RefuseCopies(k.handlers)
	return k, nil
}

// Handler answers every op-2 request that the caller's role may send.
func (k *Keeper) Handler() wire.Handler {
	serve := k.events.Record(access.Guard(access.Judge, k.handlers, k.cfg.Logger))
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		caller := wire.PrincipalFrom(ctx)
		if err := k.roster.Listed(caller); err != nil {
			return nil, err
		}
		return serve(ctx, owned(req, caller))
	}
}

// Sections answers every op-0 request.
func (k *Keeper) Sections() sections.Plain { return sections.NewPlain(k.env) }

// SectionPermits returns the transport.ServerConfig.Permit that judges op 0 by the roster and the callers' certificates.
func (k *Keeper) SectionPermits() func(net.Conn) transport.SectionPermit {
	return scope.NewOp0(k.env).Permit
}

// Monitor returns the feature that answers Zabbix programs. The caller runs its Serve beside Run.
func (k *Keeper) Monitor() *monitor.Feature { return k.monitor }

// Run rehearses, and drives the fleet whenever this keeper leads, until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	running, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stop()
	background.Go(func() { k.rehearsal.Run(running) })
	background.Go(func() { k.roster.Run(running) })
	background.Go(func() { k.rotation.Run(running) })
	background.Go(func() { k.events.Run(running) })
	background.Go(func() { k.messages.Run(running) })
	background.Go(func() { k.sites.Run(running) })
	background.Go(func() { k.trends.Run(running) })
	return k.cfg.Leadership.Lead(ctx, k.lead)
}

// Connected is called after Hello. It registers a proxy's or agent's command connection, which carries orders. A process's
// newer connection replaces its older one.
func (k *Keeper) Connected(inv *wire.Invoker) {
	k.roster.Callers.Connected(inv.Principal())
	k.fleet.Connections.Connected(inv)
}

// Closed is called when a connection that said Hello is over.
func (k *Keeper) Closed(inv *wire.Invoker) {
	k.roster.Callers.Closed(inv.Principal())
	k.fleet.Connections.Closed(inv)
}

// Collector exports the zero_keeper_* metrics. Its counters start at this call.
func (k *Keeper) Collector() prometheus.Collector { return k.health.Collector() }
