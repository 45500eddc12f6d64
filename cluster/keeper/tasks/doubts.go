package tasks

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// doubtWait bounds how long a request waits for heartbeats that may lift its refusal: see inDoubt.
	doubtWait = 3 * time.Second
	doubtLook = 100 * time.Millisecond
)

// inDoubt reports whether the next heartbeats may change a refusal. A new leader has heard no agent yet, one probe can
// fail, and a primary is read-only between two leases.
func (v view) inDoubt() bool {
	for address, s := range v.servers {
		if !s.Dead && (!s.alive() || address == v.primary() && !v.primaryOpen()) {
			return true
		}
	}
	return false
}

// decidable returns the newest state, once guard accepts the host group or no server of the group is in doubt. It waits
// up to doubtWait, and leaves the caller half of its time. The caller still judges the state.
// group may return nil.
func (f *Feature) decidable(ctx context.Context, group func(*fsm.State) *fsm.HostGroup, guard func(*fsm.State, view) error) (*fsm.State, error) {
	patience := doubtWait
	if deadline, bounded := ctx.Deadline(); bounded {
		patience = min(patience, time.Until(deadline)/2)
	}
	for until := time.Now().Add(patience); ; {
		state, err := f.current(ctx)
		if err != nil || group(state) == nil {
			return state, err
		}
		v := viewOf(f.env, state, group(state))
		if !v.inDoubt() || guard(state, v) == nil || time.Now().After(until) || !wait.Sleep(ctx, doubtLook) {
			return state, nil
		}
	}
}

// around selects the host group of a datasource.
func around(address string) func(*fsm.State) *fsm.HostGroup {
	return func(state *fsm.State) *fsm.HostGroup {
		g, _ := state.GroupOf(address)
		return g
	}
}
