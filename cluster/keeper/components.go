package keeper

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/backups"
	"github.com/zerokeeper/zero/cluster/keeper/internal/configs"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/freeze"
	"github.com/zerokeeper/zero/cluster/keeper/internal/health"
	"github.com/zerokeeper/zero/cluster/keeper/internal/hooks"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keyrotation"
	"github.com/zerokeeper/zero/cluster/keeper/internal/listeners"
	"github.com/zerokeeper/zero/cluster/keeper/internal/locks"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rehearsal"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rewind"
	"github.com/zerokeeper/zero/cluster/keeper/internal/roster"
	"github.com/zerokeeper/zero/cluster/keeper/internal/secrets"
	"github.com/zerokeeper/zero/cluster/keeper/internal/settings"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/cluster/keeper/internal/verify"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// components are the parts of the keeper that manage host groups, trust and listeners. Each is a package below internal, with its own
// state and locks.
type components struct {
	fleet     fleet.Fleet
	server    *fleet.Server
	replicas  *replicas.Record
	freezer   *freeze.Freezer
	hooks     *hooks.Delivery
	notifier  *hooks.Notifier
	messages  *notify.Messenger
	configs   *configs.Publisher
	switches  *switching.Switches
	rewinds   *rewind.Driver
	verify    *verify.Driver
	rehearsal *rehearsal.Runner
	rotation  *keyrotation.Rotator
	roster    *roster.Registrar
	secrets   *secrets.Store
	backups   *backups.Policies
	settings  *settings.Rollouts
	listeners *listeners.Registry
	locks     *locks.Holders
	sites     *sites.Sites
	health    *health.Reporter
}

// newComponents connects the components. Each takes only parts of those that were made before it.
func newComponents(cfg Config, env *feature.Env, t *term) components {
	times := cfg.timing()
	f := fleet.New(env, times, t.current)
	r := components{fleet: f, hooks: hooks.New(env, cfg.Hooks), roster: roster.New(env), listeners: listeners.New(env)}
	r.replicas = replicas.New(replicas.Needs{Env: env, Times: times, Presence: f.Presence, Connections: f.Connections})
	r.freezer = freeze.New(freeze.Needs{Env: env, Times: times, Presence: f.Presence, Term: t.current, Foreign: foreignOf(cfg.Group)})
	r.configs = configs.New(configs.Needs{
		Env: env, Times: times, Dev: cfg.Dev, Voters: f.Voters, Connections: f.Connections, Settled: cfg.Store.Settled, Background: t.background,
		Presence: f.Presence, KeepSections: cfg.KeepSections,
	})
	r.switches = switching.New(switching.Needs{
		Env: env, Times: times, Waits: switching.DefaultWaits, Entries: cfg.Store, Replicas: r.replicas, Hooks: r.hooks,
		Presence: f.Presence, Connections: f.Connections, Voters: f.Voters, Leases: f.Leases, Proofs: f.Proofs, ReplayHolds: f.ReplayHolds,
	})
	r.server = f.Serve(fleet.Observers{Stamps: r.freezer, Replicas: r.replicas, Configs: r.configs, Stops: r.switches.StopVerdict})
	r.configs.TryAddress = r.server.TryAddress
	r.configs.AddressIsHeld = r.server.AddressIsHeld
	r.rewinds = rewind.New(rewind.Needs{Env: env, Times: times, Presence: f.Presence, Connections: f.Connections, Voters: f.Voters, Leases: f.Leases})
	r.rehearsal = rehearsal.New(rehearsal.Needs{Env: env, Peer: cfg.Peer, Hooks: cfg.Hooks, Dir: cfg.DataDir, Lease: cfg.Lease, Every: cfg.RehearseEvery, OwnDisks: cfg.Disks,
		Rests: f.Attention.Rests})
	r.rotation = keyrotation.New(env)
	r.locks = locks.New(env, f.Connections)
	r.verify = verify.New(env)
	r.switches.LookForUnlogged = r.verify.LookForUnlogged
	r.secrets = secrets.New(env, f.Connections)
	r.roster.ReadSecret = r.secrets.Read
	r.server.CheckKeyDue = r.secrets.CheckKeyDue
	r.backups = backups.New(env, r.secrets.Read)
	r.settings = settings.New(env)
	r.sites = r.connectSites(cfg, env, t)
	ofKeys := func(state *fsm.State) []api.Finding {
		return append(r.rotation.Findings(state), r.secrets.Findings()...)
	}
	// A finding must last two leases before hooks get it. By then a new leader knows which agents are really silent.
	timeline := new(incident.Timeline)
	r.notifier = hooks.NewNotifier(env, cfg.Hooks, 2*times.Lease, timeline, func() { r.health.Findings() })
	r.messages = notify.New(notify.Needs{Env: env, Unseal: r.secrets.Unseal, Dir: cfg.DataDir, CaughtUp: func() bool { return cfg.Group.Status().Recorded }})
	r.health = health.New(health.Needs{
		Env: env, Times: times, Dev: cfg.Dev, Hooks: cfg.Hooks, Vetoes: r.hooks.Vetoes(), Receivers: r.messages,
		Presence: f.Presence, Connections: f.Connections, Voters: f.Voters, Twins: f.Names.Twins, Locks: r.locks.Findings, Timeline: timeline,
		Replicas: r.replicas, Freezer: r.freezer, Survey: r.switches.Survey, Switches: r.switches, Notifier: r.notifier, Rehearsal: r.rehearsal,
		Rewinds: r.rewinds, Policies: r.backups, Rotations: ofKeys, Trust: r.roster, Listeners: r.listeners.Findings, Verification: r.verify.View,
		Settings: r.settings.Findings, Site: r.sites.View, SiteDifferences: r.sites.Differences, Unwatched: r.sites.Unwatched, Attention: f.Attention,
	})
	r.messages.Health = r.health
	return r
}

// list returns the components, which answer requests and lead as features do.
func (r components) list() []feature.Feature {
	return []feature.Feature{r.server, r.replicas, r.freezer, r.hooks, r.notifier, r.messages, r.configs, r.switches, r.rewinds, r.verify, r.rehearsal, r.rotation, r.roster, r.secrets, r.backups, r.settings, r.listeners, r.locks, r.sites, r.health}
}

// beginTerm makes the components forget what earlier terms heard and granted.
func (r components) beginTerm() {
	r.fleet.BeginTerm()
	r.replicas.BeginTerm()
	r.freezer.BeginTerm()
}

// foreignOf returns the group's method that lists foreign keepers, or nil. Group is released, and cannot gain the method.
func foreignOf(g Group) func() []api.ForeignKeeper {
	if g, ok := g.(interface{ Foreign() []api.ForeignKeeper }); ok {
		return g.Foreign
	}
	return nil
}

// agentsLink gives features their view of the agents.
type agentsLink struct {
	fleet    fleet.Fleet
	replicas *replicas.Record
	*stops.Claims
}

// Beat implements feature.Agents.
func (l agentsLink) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	beat := l.fleet.Presence.Agent(address)
	return beat.AgentHeartbeatRequest, beat.Fresh()
}

// Order implements feature.Agents. The event of a request for a change is committed before its order leaves.
func (l agentsLink) Order(ctx context.Context, address, name string, body, answer any) error {
	if err := propose.Announce(ctx); err != nil {
		return err
	}
	return l.fleet.Connections.OrderAgent(ctx, address, name, nil, body, answer)
}

// PrimaryLacks implements feature.Agents.
func (l agentsLink) PrimaryLacks(ctx context.Context, g *fsm.HostGroup) (string, error) {
	return l.replicas.PrimaryLacks(ctx, g)
}
