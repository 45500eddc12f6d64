package switching

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
)

// everReceived returns the marks after all replicas have stopped receiving.
func (d *driver) everReceived(s *fsm.Switch, list []contender) []fsm.Received {
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil {
		return nil
	}
	marks := d.Replicas.Marks(g)
	for _, c := range list {
		for _, text := range []string{c.highWater, c.received} {
			if had := position.Read(text); had.Err() == nil && !c.outside && !control.NoMarks { // choose refuses an unreadable answer
				marks = replicas.AddMark(marks, c.address, replicas.WithoutReplicas(state, g, had))
			}
		}
	}
	return marks
}

// raiseFeatureLevel raises the feature level for received marks while no client waits. Otherwise the first commit would have to raise it.
func (d *driver) raiseFeatureLevel(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
	defer cancel()
	level, _ := fsm.Needs(fsm.Header{}, &fsm.BeginReign{})
	if d.Env.Store.State().FeatureLevel() >= level || replicas.Storable(d.Env, fsm.Received{Address: "any"}) == nil {
		return
	}
	if err := propose.InTerm(ctx, d.Env, d.term, &fsm.RaiseFeatureLevel{Level: level}); err != nil && ctx.Err() == nil {
		d.Env.Log.Debug("the commit's entry will have to raise the feature level", "switch", d.id, "error", err)
	}
}

// reign returns the reign that the switch's commit began.
func (d *driver) reign(s *fsm.Switch) uint64 {
	if g := d.Env.Store.State().Group(s.Group); g != nil {
		return g.Reign
	}
	return 0
}
