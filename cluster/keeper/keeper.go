package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/configs"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/freeze"
	"github.com/zerokeeper/zero/cluster/keeper/internal/hooks"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/cluster/keeper/monitor"
	"github.com/zerokeeper/zero/cluster/keeper/sections"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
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
	// RemoveMember removes a keeper. To remove itself, a leader hands over leadership and returns NotLeader.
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

// Config configures a Keeper. Zero durations mean the defaults.
type Config struct {
	Store      Store
	Group      Group
	Leadership Leadership
	Peer       Peer // to forward op 0 to the leader
	Logger     hclog.Logger
	Version    string
	Dev        bool             // literal passwords are accepted in configurations
	Now        func() time.Time // the clock that stamps proposals; time.Now
	Hooks      []hook.Spec      // this keeper's own, run while it leads
	Monitor    monitor.Config

	Lease             time.Duration // of a proxy or an agent, from the sending of its heartbeat; 2 s
	HeartbeatInterval time.Duration // of proxies and agents; a fifth of a lease
	LostAfter         time.Duration // silence after which a proxy or agent is lost; 15 s
	RemoveAfter       time.Duration // silence after which switches ignore a lost or ready proxy, and an unregistered proxy is removed; 25 s
	SessionIdle       time.Duration // after which a client session is forgotten; 1 h
	CallTimeout       time.Duration // of one request to a proxy or agent, added to the order's own wait; 3 s
	PushTimeout       time.Duration // of one PushConfig; 20 s
	VoteTimeout       time.Duration // of one ProxyVoteFetch; 8 s
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	for _, d := range []struct {
		value  *time.Duration
		preset time.Duration
	}{
		{&c.Lease, lease.Default}, {&c.HeartbeatInterval, lease.For(cmp.Or(c.Lease, lease.Default)).Beat}, {&c.LostAfter, 15 * time.Second}, {&c.RemoveAfter, 25 * time.Second},
		{&c.SessionIdle, time.Hour}, {&c.CallTimeout, 3 * time.Second}, {&c.PushTimeout, 20 * time.Second}, {&c.VoteTimeout, 8 * time.Second},
	} {
		if *d.value == 0 {
			*d.value = d.preset
		}
	}
	return c
}

func (c Config) timing() fleet.Timing {
	return fleet.Timing{
		Times: lease.For(c.Lease), HeartbeatInterval: c.HeartbeatInterval, LostAfter: c.LostAfter, RemoveAfter: c.RemoveAfter,
		CallTimeout: c.CallTimeout, PushTimeout: c.PushTimeout, VoteTimeout: c.VoteTimeout,
	}
}

// Validate refuses a configuration that cannot work.
func (c Config) Validate() error {
	switch {
	case c.Store == nil || c.Group == nil || c.Leadership == nil || c.Peer == nil:
		return fmt.Errorf("keeper config: store, group, leadership and peer are needed")
	case c.HeartbeatInterval < 0 || c.SessionIdle < 0 || c.CallTimeout < 0 || c.PushTimeout < 0 || c.VoteTimeout < 0:
		return fmt.Errorf("keeper config: a duration is negative")
	case c.HeartbeatInterval > lease.For(c.Lease).Beat:
		return fmt.Errorf("keeper config: a heartbeat every %s, want at most %s for a lease of %s", c.HeartbeatInterval, lease.For(c.Lease).Beat, c.Lease)
	case c.LostAfter < 3*c.HeartbeatInterval || c.RemoveAfter < c.LostAfter:
		return fmt.Errorf("keeper config: lost after %s, removed after %s: want at least three heartbeats of %s, and the second not below the first", c.LostAfter, c.RemoveAfter, c.HeartbeatInterval)
	}
	if err := ValidateHooks(c.Hooks); err != nil {
		return fmt.Errorf("keeper config: %w", err)
	}
	if err := lease.For(c.Lease).Validate(); err != nil {
		return fmt.Errorf("keeper config: %w", err)
	}
	return nil
}

// Keeper answers the fleet and, while it leads, drives it.
type Keeper struct {
	cfg      Config
	log      hclog.Logger
	handlers wire.Handlers
	env      *feature.Env
	features []feature.Feature
	monitor  *monitor.Feature

	name     func() string // of this keeper; never changes
	memberID func() string
	times    fleet.Timing

	fleet  fleet.Fleet
	server *fleet.Server
	conns  *fleet.Connections
	roster *fleet.Roster

	term     term
	switches *switching.Switches
	presence *fleet.Presence
	replicas *replicas.Record
	configs  *configs.Publisher
	freezer  *freeze.Freezer

	saving sync.Mutex // held while a snapshot is sent to an operator

	hooks *hooks.Delivery
}

// New returns a Keeper that answers requests at once. Run starts the leader's duties.
func New(cfg Config) (*Keeper, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	k := &Keeper{
		cfg: cfg, log: cfg.Logger, times: cfg.timing(),
		name:     sync.OnceValue(func() string { return cfg.Group.Status().Name }),
		memberID: sync.OnceValue(func() string { return cfg.Group.Status().MemberID }),
	}
	k.env = &feature.Env{
		Store: cfg.Store, Log: k.log, Name: k.name, MemberID: k.memberID, Members: cfg.Group.Members, Leader: cfg.Leadership.Leader,
		Leads: k.leads, CallAt: cfg.Peer.CallAt, Now: cfg.Now, Agents: agentsLink{k}, Fleet: k.viewFleet,
	}
	k.fleet = fleet.New(k.env, k.times, k.term.current)
	k.conns, k.presence, k.roster = k.fleet.Connections, k.fleet.Presence, k.fleet.Roster
	k.env.Resume = k.roster.Resume
	k.hooks = hooks.New(k.env, cfg.Hooks)
	k.configs = configs.New(configs.Needs{
		Env: k.env, Times: k.times, Dev: cfg.Dev, Roster: k.roster, Connections: k.conns, Settled: cfg.Store.Settled, Background: k.term.background,
	})
	k.freezer = freeze.New(freeze.Needs{Env: k.env, Times: k.times, Presence: k.presence, Term: k.term.current, Foreign: foreignOf(cfg.Group)})
	k.replicas = replicas.New(replicas.Needs{Env: k.env, Times: k.times, Presence: k.presence, Connections: k.conns})
	k.switches = switching.New(switching.Needs{
		Env: k.env, Times: k.times, Waits: switching.DefaultWaits, Entries: cfg.Store, Replicas: k.replicas, Hooks: k.hooks,
		Presence: k.fleet.Presence, Connections: k.fleet.Connections, Roster: k.fleet.Roster, Leases: k.fleet.Leases, Proofs: k.fleet.Proofs,
	})
	k.server = k.fleet.Serve(fleet.Observers{Stamps: k.freezer, Replicas: k.replicas, Configs: k.configs})
	k.handlers = k.handlerTable()
	var err error
	if k.monitor, err = monitor.New(k.env, cfg.Monitor); err != nil {
		return nil, err
	}
	for _, f := range append(features(k.env), k.server, k.switches, k.replicas, k.freezer, k.configs, k.hooks, k.monitor) {
		if err := k.add(f); err != nil {
			k.monitor.Close()
			return nil, err
		}
	}
	return k, nil
}

// Handler answers every op-2 request.
func (k *Keeper) Handler() wire.Handler {
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		return k.handlers.Serve(ctx, owned(req, wire.PrincipalFrom(ctx)))
	}
}

// Sections answers every op-0 request.
func (k *Keeper) Sections() sections.Plain { return sections.NewPlain(k.env) }

// Monitor returns the feature that answers Zabbix programs. The caller runs its Serve beside Run.
func (k *Keeper) Monitor() *monitor.Feature { return k.monitor }

// Run drives the fleet whenever this keeper leads, until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	return k.cfg.Leadership.Lead(ctx, k.lead)
}

// Connected is called after Hello. It registers a proxy's or agent's command connection, which carries orders. A newer
// connection replaces the older one.
func (k *Keeper) Connected(inv *wire.Invoker) { k.fleet.Connections.Connected(inv) }

// Closed is called when a connection that said Hello is over.
func (k *Keeper) Closed(inv *wire.Invoker) { k.fleet.Connections.Closed(inv) }

// HookSteps are the steps of a switch that hooks may subscribe to.
var HookSteps = []string{
	fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp, fsm.StatePromoting, fsm.StateSwitching,
	fsm.StateRecovering, fsm.StateRepointing, fsm.StateRollingBack,
}

// ValidateHooks refuses hooks that cannot work.
func ValidateHooks(specs []hook.Spec) error {
	if len(specs) > hook.MaxHooks {
		return fmt.Errorf("%d hooks: at most %d", len(specs), hook.MaxHooks)
	}
	var errs []error
	names := map[string]bool{}
	for _, spec := range specs {
		if err := spec.Validate(HookSteps); err != nil {
			errs = append(errs, err)
		} else if names[spec.Name] {
			errs = append(errs, fmt.Errorf("hook %s is there twice: its results could not be told apart", spec.Name))
		}
		names[spec.Name] = true
	}
	return errors.Join(errs...)
}
