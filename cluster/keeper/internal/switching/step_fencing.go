package switching

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// fencing makes the old primary read-only and reads its position, or waits for its agent's lease to expire.
func (d *driver) fencing(ctx context.Context, s *fsm.Switch) outcome {
	bound := time.Duration(s.Settings.FenceTimeout)
	ctx, cancel := context.WithTimeout(ctx, max(bound, d.Times.Wait)+d.Waits.Grace)
	defer cancel()
	type result struct {
		state api.AgentState
		err   error
	}
	answered := make(chan result, 1)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	meta := d.meta()
	asking.Go(func() {
		var r result
		r.err = d.retry(ctx, bound, fleet.Refused, func(ctx context.Context) error {
			r.state = api.AgentState{}
			return d.fenceOnce(ctx, s, meta, bound, &r.state)
		})
		answered <- r
	})
	tick := time.NewTicker(recheck)
	defer tick.Stop()
	var refusal error
	ended := ctx.Done()
	for {
		select {
		case r := <-answered:
			if d.aborted() != nil {
				return undo(fsm.StateRollingBack, d.aborted())
			}
			if g := d.Env.Store.State().Group(s.Group); r.err == nil && g != nil {
				if err := d.Replicas.NoteShutdown(ctx, g, r.state.ClosedLog); err != nil { // R32
					return undo(fsm.StateRollingBack, api.Errorf(api.FenceFailed, "the shutdown of %s cannot be recorded: %v", s.FromAddress, err))
				}
			}
			if r.err == nil {
				if out, ok := d.fenced(s, r.state); ok {
					return d.withPosition(ctx, s, out)
				}
				refusal = errors.New("its agent did not confirm read_only and a position")
			} else {
				refusal = r.err
			}
			if !failover(s) || ctx.Err() != nil {
				if out, ok := d.primaryOut(s, refusal); ok && (r.err != nil && !fleet.Refused(r.err)) {
					return out
				}
				return undo(fsm.StateRollingBack, api.Errorf(api.FenceFailed, "fence %s: %v", s.FromAddress, refusal))
			}
			answered = nil
		case <-tick.C:
			if out, ok := d.primaryOut(s, refusal); ok {
				return out
			}
		case <-ended:
			if answered == nil {
				return undo(fsm.StateRollingBack, api.Errorf(api.FenceFailed, "fence %s: %v", s.FromAddress, refusal))
			}
			ended = nil // the call ends too, with a better error
		}
	}
}

func (d *driver) fenceOnce(ctx context.Context, s *fsm.Switch, meta wire.Meta, bound time.Duration, into *api.AgentState) (err error) {
	body := api.FenceDatasourceRequest{HostGroup: s.Group, Primary: source(s), BoundMS: bound.Milliseconds(), Kill: failover(s), Drain: sourceLost(s)}
	body.Lossless = failover(s) && s.Policy == fsm.PolicyLossless
	*into, err = d.orderAgent(ctx, s.FromAddress, api.FenceDatasource, meta, body)
	return err
}

// fenced reads an agent's confirmation.
func (d *driver) fenced(s *fsm.Switch, state api.AgentState) (outcome, bool) {
	b := state.Binlog
	if b != nil && b.GTIDBinlogPos == "" && d.site.Role != "" { // a copy of an idle source has logged nothing
		b.GTIDBinlogPos = position.Read(b.GTIDBinlogState).String()
	}
	switch {
	case state.Dead && !state.Alive:
		out := next(fsm.StateCatchingUp, s.FromAddress+" is dead, says its agent: it comes up read-only")
		out.Fenced = api.FencedDead
		return out, true
	case state.Following: // R49: its position still moves
	case state.ReadOnly && b != nil && b.GTIDBinlogPos != "":
		out := next(fsm.StateCatchingUp, fmt.Sprintf("%s is read-only at %s:%d, GTID %s", s.FromAddress, b.File, b.Position, position.Brief(b.GTIDBinlogPos)))
		out.Position = fsm.Position{File: b.File, Pos: b.Position, GTIDPos: b.GTIDBinlogPos, GTIDState: b.GTIDBinlogState}
		out.Fenced = api.FencedConfirmed
		if sourceLost(s) && state.Error != "" { // it says where the unapplied relay log is
			out.MayBeLost = sentences(s.Site.MayBeLost, state.Error)
		}
		return out, true
	case state.ReadOnly && failover(s):
		out := next(fsm.StateCatchingUp, s.FromAddress+" is read-only, its position is not known")
		out.Fenced = api.FencedConfirmed
		return out, true
	}
	return outcome{}, false
}

// primaryOut reports whether W has passed since the last grant to the old primary's agent. The agent has then fenced or
// killed its server (R15). A planned switch accepts that only from a silent or disconnected agent, because a live agent
// may refuse.
func (d *driver) primaryOut(s *fsm.Switch, reason error) (outcome, bool) {
	beat := d.Presence.Agent(s.FromAddress)
	if !failover(s) && d.Connections.HasAgent(s.FromAddress) && beat.Age < d.Times.Lease {
		return outcome{}, false
	}
	if d.Leases.AgentLeft(s.FromAddress, s.Group) > 0 {
		return outcome{}, false
	}
	note := fmt.Sprintf("the agent of %s did not confirm, silent for %v: its lease is out", s.FromAddress, beat.Age.Round(time.Millisecond))
	if reason != nil {
		note += " (" + display.Line(reason) + ")"
	}
	out := next(fsm.StateCatchingUp, note)
	out.Fenced = api.LeaseOut
	return out, true
}
