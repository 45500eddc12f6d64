package switching

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// This file proves that a demotion or promotion loses nothing (R48). The turn is the position at which the role changes.

// reachSource waits until a standby's primary has applied the last transaction of its source, because the fence stops the channel.
// Of a lost source it awaits what was received, so that little is left for the fence to drain.
func (d *driver) reachSource(ctx context.Context, s *fsm.Switch) error {
	if s.Kind != fsm.KindPromote {
		return nil
	}
	limit := time.Duration(s.Settings.BinlogWait)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	beat, want := d.Presence.Agent(s.FromAddress), s.Site.After.GTIDPos
	if sourceLost(s) && beat.Site != nil {
		want = beat.Site.Received
	}
	own := position.Read(beat.Position).From(beat.ServerID) // gtid_slave_pos may omit what it wrote before its demotion
	err := d.awaitPosition(ctx, s.FromAddress, want, func(state api.AgentState) gtid.Set { return position.Read(appliedOf(state)).Union(own) })
	switch {
	case err == nil:
		return nil
	case sourceLost(s):
		d.Env.Log.Warn("the standby has not applied its relay log yet; its fence decides", "switch", s.ID, "error", err)
		return nil
	}
	why := display.Line(err)
	if report := d.Presence.Agent(s.FromAddress).Site; report != nil {
		why = sentences(why, report.Problem)
	}
	return api.Errorf(api.BinlogInconsistent, "the standby did not reach its source's final position in %v: %s", limit, why)
}

// awaitPosition asks an agent until its server has a position, or ctx ends.
func (d *driver) awaitPosition(ctx context.Context, address, want string, has func(api.AgentState) gtid.Set) (last error) {
	pauses := wait.Backoff{Min: time.Millisecond, Max: recheck}
	for {
		state, err := d.orderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{})
		switch lacks := position.Read(want).Minus(has(state)); {
		case err == nil && lacks.Empty():
			return nil
		case err == nil:
			last = fmt.Errorf("%s lacks %s", address, position.Text(lacks))
		case last == nil || ctx.Err() == nil:
			last = fmt.Errorf("%s: %w", address, err)
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			return last
		}
	}
}

// secureTurn is the step catching-up of a demotion or promotion.
func (d *driver) secureTurn(ctx context.Context, s *fsm.Switch) outcome {
	g, second := d.Env.Store.State().Group(s.Group), ""
	err := d.checkTurn(ctx, g, s)
	if err == nil && !d.survey.mayTurnAlone(g) {
		second, err = d.awaitSecond(ctx, g, s)
	}
	if err == nil && s.Kind == fsm.KindPromote && !sourceLost(s) {
		err = d.OfferHolds(g)
	}
	if err := cmp.Or(d.aborted(), err); err != nil {
		return undo(fsm.StateRollingBack, err)
	}
	if second == "" {
		return next(fsm.StatePromoting, "the primary may use asynchronous fallback, so no second server is awaited")
	}
	return next(fsm.StatePromoting, second+" has all of it too")
}

// checkTurn judges the fenced primary's position.
func (d *driver) checkTurn(ctx context.Context, g *fsm.HostGroup, s *fsm.Switch) error {
	if g == nil || s.Position.GTIDPos == "" { // a lease's end proves no position
		return api.Errorf(api.FenceFailed, "%s did not confirm its fence with a position, so the site keeps its role: try again once the group has a working primary", s.FromAddress)
	}
	if d.Replicas.Shortfall(g) != "" || d.Presence.Agent(s.FromAddress).Restart != nil { // R29
		return api.Errorf(api.MayLoseWrites, "%s was restarted, and may lack what its replicas have: see `zeroctl status`, and try again", s.FromAddress)
	}
	if loss := d.survey.confirmedLoss(s.Group, s.FromAddress, position.Read(s.Position.GTIDPos)); loss != "" { // R39
		return errConfirmed(loss)
	}
	if s.Kind == fsm.KindDemote || sourceLost(s) {
		return nil
	}
	lacks, extra := compareTurn(s.Position, s.Site.After)
	if !extra.Empty() && !g.Site.Paired() {
		extra = d.WithoutHousekeeping(ctx, g, extra)
	}
	switch {
	case lacks.Err() != nil || extra.Err() != nil:
		return api.Errorf(api.BinlogInconsistent, "%s cannot be compared with its source's final position: %v", s.FromAddress, cmp.Or(lacks.Err(), extra.Err()))
	case !extra.Empty():
		return api.Errorf(api.BinlogInconsistent, "%s has %s beyond its source's final position: if the source has written that, stop its writers and try again; "+
			"otherwise copy the standby again with `zeroctl site follow %s`", s.FromAddress, position.Text(extra), s.Group)
	case !lacks.Empty():
		return api.Errorf(api.BinlogInconsistent, "%s lacks %s of its source's final position: try again", s.FromAddress, position.Text(lacks))
	}
	return nil
}

// compareTurn returns what a standby lacks of its source's final position, and what it has beyond it.
//
// A MariaDB server that was filled by a dump knows only the last writer of each domain, and either side may be such a copy. So a
// writer that only one state names counts only if it has written since the oldest entry of the source's state.
func compareTurn(standby, final fsm.Position) (lacks, extra gtid.Set) {
	mine := position.State(standby.GTIDPos).Union(position.State(standby.GTIDState))
	theirs := position.State(final.GTIDPos).Union(position.State(final.GTIDState))
	lacks, extra = position.Required(final.GTIDPos).State().Minus(mine), mine.Minus(theirs)
	if !extra.IsMariaDB() {
		return lacks, extra
	}
	known, err := theirs.IDs()
	if err != nil {
		return lacks, gtid.Unknown(err)
	}
	logged := position.Read(standby.GTIDPos)
	return lacks, extra.Drop(func(id gtid.ID) bool {
		if theirs.Last(id.Domain) == (gtid.ID{}) {
			return logged.Last(id.Domain) == gtid.ID{} // only gtid_slave_pos has it, from an earlier source
		}
		return !slices.ContainsFunc(known, func(k gtid.ID) bool { return k.Domain == id.Domain && k.Seq <= id.Seq })
	})
}

// awaitSecond names the first member that has received the fenced position. Every lossless failover then keeps it (R19).
func (d *driver) awaitSecond(ctx context.Context, g *fsm.HostGroup, s *fsm.Switch) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(s.Settings.BinlogWait))
	defer cancel()
	has := func(state api.AgentState) gtid.Set {
		if state.Unfit != "" {
			return gtid.Set{}
		}
		return position.Read(receivedOf(state)).Union(position.Read(appliedOf(state)))
	}
	members := slices.DeleteFunc(g.ReplicaSet(), func(address string) bool { return g.Replica(address) != fsm.ReplicaMember })
	errs := make([]error, len(members))
	var all sync.WaitGroup
	for i, address := range members {
		all.Go(func() {
			if errs[i] = d.awaitPosition(ctx, address, s.Position.GTIDPos, has); errs[i] == nil {
				cancel()
			}
		})
	}
	all.Wait()
	if i := slices.Index(errs, nil); i >= 0 {
		return members[i], nil
	}
	why := cmp.Or(errors.Join(errs...), errors.New("no replica is a member of the semi-sync set"))
	return "", api.Errorf(api.MayLoseWrites, "only %s has its last transactions (%s): %s", s.FromAddress, display.Line(why), secondRemedy)
}
