package work

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// callTimeout bounds one order, or one look at a step.
const callTimeout = 30 * time.Second

// Needs is what a Feature takes from the other components.
type Needs struct {
	Env         *feature.Env
	Requests    wire.Handlers // of this keeper
	StartSwitch func(ctx context.Context, operator string, body api.SwitchStartRequest) error

	Switch       func(*fsm.State, *fsm.Switch) api.Switch
	Rewind       func(*fsm.State, *fsm.HostGroup) api.Rewind
	Verification func(*fsm.State, *fsm.HostGroup) *api.Verification
	Site         func(*fsm.State, *fsm.HostGroup) *api.Site
}

// Feature serves the requests about long work.
type Feature struct {
	Needs
	driven sync.Map // of waiting, by the host group whose rolling restart has a driver
}

// New returns the feature.
func New(needs Needs) *Feature { return &Feature{Needs: needs} }

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	return wire.Handlers{
		api.WorkList:           rpc.Handle(f.list, nil),
		api.GroupRestart:       rpc.Handle(f.beginRestart, []string{"hostGroup", "reason", "waitMs"}),
		api.GroupRestartShow:   rpc.Handle(f.showRestart, []string{"hostGroup"}),
		api.GroupRestartCancel: rpc.Handle(f.cancelRestart, []string{"hostGroup"}),
		api.BackupCancel:       rpc.Handle(f.cancelBackup, []string{"hostGroup"}),
	}
}

// ask sends a request to this keeper's own handler. Its caller has proved the leadership, so a plain read need not.
func (f *Feature) ask(ctx context.Context, name string, body, answer any) error {
	serve := func(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
		return f.Requests[name](ctx, &wire.Request{Name: name, Meta: meta, Body: body})
	}
	return rpc.Call(ctx, serve, name, wire.Meta{{Key: api.MetaConsistency, Value: "stale"}}, body, answer)
}

// current returns the newest state on a proven leader.
func (f *Feature) current(ctx context.Context) (*fsm.State, error) {
	if err := f.Env.Leads(); err != nil {
		return nil, err
	}
	return f.Env.Store.Linearizable(ctx)
}
