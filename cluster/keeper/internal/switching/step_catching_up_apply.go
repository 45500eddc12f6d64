package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// applyRelayLog makes the chosen replica apply everything it received.
func (d *driver) applyRelayLog(ctx context.Context, s *fsm.Switch, chosen contender) (api.AgentState, error) {
	limit := time.Duration(s.Settings.BinlogWait)
	body := api.DrainDatasourceRequest{HostGroup: s.Group, Candidate: d.member(s, chosen.address), TimeoutMS: limit.Milliseconds()}
	state, err := d.whileApplying(ctx, s, chosen.address, func() (api.AgentState, error) {
		return d.orderWithin(ctx, chosen.address, api.DrainDatasource, body, limit, fleet.Refused)
	})
	switch code, _ := api.CodeOf(err); {
	case err != nil:
		return state, api.Errorf(code, "%s did not apply what it has received: %v", chosen.address, err)
	case state.Incarnation != incarnationOf(s, chosen.address): // R13
		return state, api.Errorf(api.NotPrepared, "the agent of %s was restarted since it was prepared", chosen.address)
	case !position.Required(appliedOf(state)).Covers(position.Required(chosen.received)):
		return state, api.Errorf(api.NotDrained, "%s had received %s, and has only %q: its relay log was deleted, as a restart of replication does",
			chosen.address, chosen.received, appliedOf(state))
	}
	if why := d.barredForRows(s, chosen.address); why != "" { // R38: a filter may have been set while it applied
		return state, api.Errorf(api.MayLoseWrites, "%s cannot become the primary: %s", chosen.address, why)
	}
	return state, nil
}

// whileApplying repeats an order while the replica's applier works. A working applier has no time limit, because only
// the old primary may have another copy of those acknowledged writes. Its return ends ctx (R52).
func (d *driver) whileApplying(ctx context.Context, s *fsm.Switch, address string, order func() (api.AgentState, error)) (api.AgentState, error) {
	defer d.memory.applying.Delete(s.ID)
	for began := time.Now(); ; wait.Sleep(ctx, orderPauseMax) {
		state, err := order()
		code, msg := api.CodeOf(err)
		if code != api.StillApplying || ctx.Err() != nil {
			return state, err
		}
		if _, told := d.memory.applying.Swap(s.ID, msg); !told {
			d.Env.Log.Warn("a failover waits: a replica applies what it has received. Do not restart its replication",
				"switch", s.ID, "datasource", address, "after", time.Since(began).Round(time.Second), "state", msg)
		}
	}
}

// orderWithin gives an order that itself waits up to wait, and retries within that time.
func (d *driver) orderWithin(ctx context.Context, address, name string, body any, wait time.Duration, final func(error) bool) (state api.AgentState, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait+d.Waits.Grace)
	defer cancel()
	err = d.retry(ctx, wait, final, func(ctx context.Context) (err error) {
		state, err = d.orderAgent(ctx, address, name, d.meta(), body)
		return err
	})
	return state, err
}

// Progress returns the candidate's progress while a failover waits for it to apply its relay log, otherwise "".
func (sw *Switches) Progress(id string) string {
	text, _ := sw.memory.applying.Load(id)
	said, _ := text.(string)
	return said
}
