package notify

import (
	"context"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package reads.
type Needs struct {
	Env      *feature.Env
	Health   Health
	Unseal   func(*fsm.Secret) (string, error)
	CaughtUp func() bool // the state has all that was committed before this keeper's start
	Dir      string      // the data directory; empty: nothing outlasts a restart
}

// Health is the leader's view of the fleet.
type Health interface {
	Findings() []api.Finding
	ShowSwitch(*fsm.State, *fsm.Switch) api.Switch
	// Reports returns what a group's primary and proxies have last said.
	Reports(*fsm.State, *fsm.HostGroup, []api.Finding) incident.Reports
}

// Messenger is the feature.
type Messenger struct {
	Needs
	send  func(context.Context, api.Receiver, receiver.Message) error
	reach func(context.Context, api.Receiver) error

	configured configured
	failing    sync.Map // of error, by the name of a receiver's secret
	memory     memory
}

// New returns the feature.
func New(needs Needs) *Messenger {
	return &Messenger{Needs: needs, send: receiver.Send, reach: receiver.Reach}
}

// Handlers implements feature.Feature.
func (m *Messenger) Handlers() wire.Handlers {
	return wire.Handlers{
		api.NotifyTest:   rpc.Handle(m.test, []string{"cluster", "name"}),
		api.NotifyReach:  rpc.Handle(m.reachOnly, []string{"kind", "address"}),
		api.OutageShow:   rpc.Handle(m.showOutage, nil),
		api.OutageReport: rpc.Handle(m.takeOutage, []string{"since"}),
	}
}

// Lead implements feature.Feature. Each receiver has a goroutine, so a slow one delays only itself.
func (m *Messenger) Lead(ctx context.Context, term uint64) {
	if !suspension.Await(ctx, m.Env) {
		return
	}
	defer m.failing.Clear()
	var couriers senders
	defer couriers.stop()
	incidents, failed := newTracker(m.Needs, term), false
	for wait.Tick(ctx, lookEvery) {
		targets := m.targets(m.Env.Store.State())
		couriers.keep(ctx, targets, func(ctx context.Context, to target) { m.serve(ctx, term, to) })
		err := incidents.look(ctx, targets)
		if err != nil && !failed && ctx.Err() == nil {
			m.Env.Log.Warn("an incident could not be recorded, and is tried again", "error", err)
		}
		failed = err != nil
	}
}
