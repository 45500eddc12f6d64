package configs

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package takes from the keeper and the fleet.
type Needs struct {
	Env         *feature.Env
	Times       fleet.Timing
	Dev         bool // literal passwords are accepted
	Voters      Voters
	Presence    Presence
	Connections Connections
	// Settled returns the state after every proposal in doubt has been decided.
	Settled func(ctx context.Context) (*fsm.State, error)
	// Background runs a task until the term ends. It returns false without a term, or with too many tasks.
	Background func(task func(ctx context.Context, term uint64)) bool
	// TryAddress is [fleet.Server.TryAddress].
	TryAddress func(api.AddressTryRequest) []api.Proxy
	// AddressIsHeld is [fleet.Server.AddressIsHeld].
	AddressIsHeld func(cluster string) bool
	// KeepSections is keeper.Config.KeepSections, and may be nil.
	KeepSections func(document, live string) (kept string, notes []string, err error)
}

// Voters is the part of [fleet.Voters] that says who gets a version.
type Voters interface {
	Active(state *fsm.State, cluster string) []*fsm.Proxy
}

// Presence is the part of [fleet.Presence] that has the last heartbeats.
type Presence interface {
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
}

// Connections is the part of [fleet.Connections] that reaches proxies.
type Connections interface {
	HasProxy(p *fsm.Proxy) bool
	OrderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body, answer any) error
}

// Publisher publishes and delivers configurations.
type Publisher struct {
	Needs
	publishing chan struct{} // one token, which serialises publishing
	pushes     *pushes
}

// New returns a Publisher.
func New(needs Needs) *Publisher {
	return &Publisher{Needs: needs, publishing: make(chan struct{}, 1), pushes: newPushes()}
}

// Handlers implements feature.Feature.
func (pub *Publisher) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ConfigFetch:    rpc.Handle(pub.Fetch, nil),
		api.ConfigPush:     rpc.Handle(pub.push, []string{"content"}),
		api.ConfigList:     rpc.Handle(pub.list, nil),
		api.ConfigShow:     rpc.Handle(pub.show, nil),
		api.ConfigRollback: rpc.Handle(pub.rollback, nil),
	}
}

// Lead implements feature.Feature. Heartbeats prompt every later delivery, so no loop is needed.
func (*Publisher) Lead(context.Context, uint64) {}
