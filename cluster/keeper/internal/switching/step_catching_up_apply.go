package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// applyRelayLog makes the chosen replica apply everything it received. A working applier has no time limit, because only the old
// primary may have another copy of those acknowledged writes. If the old primary returns first with all of them, the
// failover rolls back.
func (d *driver) applyRelayLog(ctx context.Context, s *fsm.Switch, chosen contender, marks []fsm.Received) (api.AgentState, error) {
	limit := time.Duration(s.Settings.BinlogWait)
	body := api.DrainDatasourceRequest{HostGroup: s.Group, Candidate: d.member(s, chosen.address), TimeoutMS: limit.Milliseconds()}
	defer d.memory.applying.Delete(s.ID)
	for began := time.Now(); ; {
		state, err := d.applyOnce(ctx, s, chosen.address, body, limit)
		if code, msg := api.CodeOf(err); code == api.StillApplying && ctx.Err() == nil {
			if d.primaryReturned(s, marks, began) {
				return state, api.Errorf(api.PrimaryAlive, "%s is back with all that was acknowledged, and %s is still applying", s.FromAddress, chosen.address)
			}
			if _, told := d.memory.applying.Swap(s.ID, msg); !told {
				d.Env.Log.Warn("a failover waits: its new primary applies what it has received. Do not restart its replication",
					"switch", s.ID, "datasource", chosen.address, "after", time.Since(began).Round(time.Second), "state", msg)
			}
			wait.Sleep(ctx, orderPauseMax)
			continue
		}
		if err != nil {
			code, _ := api.CodeOf(err)
			return state, api.Errorf(code, "%s did not apply what it has received: %v", chosen.address, err)
		}
		if state.Incarnation != incarnationOf(s, chosen.address) { // R13
			return state, api.Errorf(api.NotPrepared, "the agent of %s was restarted since it was prepared", chosen.address)
		}
		if !position.Required(appliedOf(state)).Covers(position.Required(chosen.received)) {
			return state, api.Errorf(api.NotDrained, "%s had received %s, and has only %q: its relay log was deleted, as a restart of replication does",
				chosen.address, chosen.received, appliedOf(state))
		}
		return state, nil
	}
}

func (d *driver) applyOnce(ctx context.Context, s *fsm.Switch, address string, body api.DrainDatasourceRequest, wait time.Duration) (state api.AgentState, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait+d.Waits.Grace)
	defer cancel()
	err = d.retry(ctx, wait, fleet.Refused, func(ctx context.Context) (err error) {
		state, err = d.orderAgent(ctx, address, api.DrainDatasource, d.meta(), body)
		return err
	})
	return state, err
}

// primaryReturned reports whether a heartbeat after since shows the old primary running, with every marked transaction.
func (d *driver) primaryReturned(s *fsm.Switch, marks []fsm.Received, since time.Time) bool {
	beat := d.Presence.Agent(s.FromAddress)
	if g := d.Env.Store.State().Group(s.Group); g != nil && d.Replicas.Shortfall(g) != "" { // R29
		return false
	}
	runs := beat.Fresh() && beat.Age <= time.Since(since) && !beat.Dead && beat.MySQL.Status == 1 && beat.Source == ""
	return runs && replicas.Missing(marks, position.OfPrimary(beat.Position, beat.Applied)) == ""
}

// Progress returns the candidate's progress while a failover waits for it to apply its relay log, otherwise "".
func (sw *Switches) Progress(id string) string {
	text, _ := sw.memory.applying.Load(id)
	said, _ := text.(string)
	return said
}
