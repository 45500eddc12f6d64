package switching

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// catchingUp waits until the candidate has every write that counts. The following transition is the commit point.
func (d *driver) catchingUp(ctx context.Context, s *fsm.Switch) outcome {
	if s.ChangesRole() {
		return d.secureTurn(ctx, s)
	}
	if s.Position.GTIDPos == "" || !d.primaryHasAll(s) || d.barredForRows(s, s.ToAddress) != "" {
		return d.gatherReceived(ctx, s, "")
	}
	out := d.reachPosition(ctx, s)
	if out.to == fsm.StateRollingBack && failover(s) && ctx.Err() == nil && (d.anotherHas(s) || d.barredForRows(s, s.ToAddress) != "") {
		return d.gatherReceived(ctx, s, out.Error)
	}
	return out
}

// anotherHas reports whether the candidate has not applied the fenced primary's position, and another recorded replica
// has received it. A candidate that is cut off from the primary can catch up from there.
func (d *driver) anotherHas(s *fsm.Switch) bool {
	covers := func(text string) bool { return position.Read(text).Covers(position.Required(s.Position.GTIDPos)) }
	return !covers(d.Presence.Agent(s.ToAddress).Applied) && slices.ContainsFunc(d.survey.recorded(s), func(address string) bool {
		return address != s.ToAddress && covers(d.Presence.Agent(address).Received)
	})
}

// primaryHasAll reports whether the fenced primary has everything that its replicas ever received. A crash may cut off its log; a
// failover then uses the replicas' positions.
func (d *driver) primaryHasAll(s *fsm.Switch) bool {
	g := d.Env.Store.State().Group(s.Group)
	if !failover(s) || g == nil {
		return true
	}
	has := position.Required(s.Position.GTIDPos)
	hasReceived := d.Replicas.Shortfall(g) == "" && replicas.Missing(d.Replicas.Marks(g), has) == ""
	hasConfirmed := d.survey.confirmedLoss(s.Group, s.FromAddress, has) == ""
	// A running primary has its own log, whether or not the position of its last shutdown is readable.
	hasLastCommits := position.Check(g.Shutdown.Position) != nil || d.Replicas.ShutdownRisk(g, has) == ""
	return hasReceived && hasConfirmed && hasLastCommits
}

// reachPosition waits until the candidate has applied all that the fenced
// primary has.
func (d *driver) reachPosition(ctx context.Context, s *fsm.Switch) outcome {
	wait := time.Duration(s.Settings.BinlogWait)
	ctx, cancel := context.WithTimeout(ctx, wait+d.Waits.Grace)
	defer cancel()
	body := waitPosition(s, s.Position, wait)
	reached, err := d.reachedEarly()
	if err != nil {
		err = d.retry(ctx, wait, fleet.Refused, func(ctx context.Context) (err error) {
			reached, err = d.orderAgent(ctx, s.ToAddress, api.WaitPosition, d.meta(), body)
			return err
		})
	}
	switch {
	case d.aborted() != nil:
		return undo(fsm.StateRollingBack, d.aborted())
	case err != nil:
		code, _ := api.CodeOf(err)
		if code != api.NotPrepared && code != api.IdentityMismatch {
			code = api.BinlogInconsistent
		}
		return undo(fsm.StateRollingBack, api.Errorf(code, "%s did not reach %s in %s: %v", s.ToAddress, position.Brief(s.Position.GTIDPos), wait, err))
	case reached.Incarnation != incarnationOf(s, s.ToAddress): // R13
		return undo(fsm.StateRollingBack, api.Errorf(api.NotPrepared, "the agent of %s was restarted since it was prepared", s.ToAddress))
	}
	if why := d.barredForRows(s, s.ToAddress); why != "" { // R38
		return undo(fsm.StateRollingBack, api.Errorf(api.MayLoseWrites, "%s cannot become the primary: %s", s.ToAddress, why))
	}
	loss := d.survey.confirmedLoss(s.Group, s.FromAddress, position.Read(s.Position.GTIDPos))
	if loss != "" && cmp.Or(s.Policy, s.Settings.Policy) != fsm.PolicyAvailable { // R39
		return undo(fsm.StateRollingBack, errConfirmed(loss))
	}
	note := s.ToAddress + " has applied all of it"
	if reached.Binlog != nil && reached.Binlog.File != "" {
		note += fmt.Sprintf(", executed to %s:%d", reached.Binlog.File, reached.Binlog.Position)
	}
	out := next(fsm.StatePromoting, note)
	if failover(s) {
		out.MayBeLost = sentences(d.lostByFilters(s.ToAddress), d.survey.lostByDrift(s.FromAddress, s.ToAddress))
	}
	out.MayBeLost = sentences(out.MayBeLost, loss)
	out.Received = replicas.Storable(d.Env, fsm.Received{Address: s.ToAddress, Position: s.Position.GTIDPos})
	return out
}

// incarnationOf returns the prepared agent's incarnation, or "".
func incarnationOf(s *fsm.Switch, address string) string {
	for _, p := range s.Prepared {
		if p.Address == address {
			return p.Incarnation
		}
	}
	if address == s.ToAddress && len(s.Prepared) == 0 { // recorded by an older keeper
		return s.Incarnation
	}
	return ""
}

// gatherReceived catches up without the old primary's help.
//
// R19: every recorded replica may have acknowledged a write, and permanently stops receiving before positions are
// compared. The new primary must apply everything that any of them received. A lossless failover fails if a replica does
// not answer. before is why the candidate did not reach the fenced primary's position, if it tried.
func (d *driver) gatherReceived(ctx context.Context, s *fsm.Switch, before string) outcome {
	policy := cmp.Or(s.Policy, fsm.PolicyLossless) // a planned switch has none
	if before != "" {
		policy = fsm.PolicyLossless // the old primary runs, so a rollback loses nothing
	}
	rows, list := d.stopReceiving(ctx, s, policy, time.Duration(s.Settings.BinlogWait))
	unsynced := d.survey.excuseCrashed(d.Env.Store.State().Group(s.Group), list)
	marks := d.everReceived(s, list)
	g := &stoppedReplicas{policy: policy, rows: rows, list: list, marks: marks, tried: map[pair]bool{}, story: before}
	back := func(err error) outcome {
		out := undo(fsm.StateRollingBack, err)
		if abort := d.aborted(); abort != nil {
			out = undo(fsm.StateRollingBack, abort)
		}
		out.Replicas, out.Checks, out.Received = rows, g.checks, replicas.Storable(d.Env, marks...)
		return out
	}
	found, drained, err := d.settleOnPrimary(ctx, s, g)
	if err == nil {
		err = d.takeFromApart(ctx, s, g, found.address)
	}
	if err != nil {
		return back(err)
	}
	chosen := list[indexOf(list, found.address)]
	if d.aborted() != nil {
		return back(d.aborted())
	}
	if group := d.Env.Store.State().Group(s.Group); group != nil { // R32
		risk := d.Replicas.ShutdownRisk(group, position.Read(chosen.received))
		if risk != "" && policy != fsm.PolicyAvailable {
			return back(api.Errorf(api.MayLoseWrites, "an acknowledged write might be missing: %s; %s", risk, shutdownRemedy))
		}
		found.lost = sentences(found.lost, risk)
	}
	if loss := d.survey.confirmedLoss(s.Group, found.address, position.Read(chosen.received)); loss != "" { // R39
		if policy != fsm.PolicyAvailable {
			return back(errConfirmed(loss))
		}
		found.lost = sentences(found.lost, loss)
	}
	if text := replicas.Degradation(d.Env.Store.State().Group(s.Group)); text != "" { // the preflight checked that the policy allows this
		found.lost = sentences(found.lost, "the group was "+text)
	}
	found.lost = sentences(found.lost, unsynced, d.lostByJoining(s, found.address), d.lostByFilters(found.address), d.survey.lostByDrift(s.FromAddress, found.address))
	note := fmt.Sprintf("%s has applied all that it received, %s", found.address, position.Brief(chosen.received))
	if found.lost == "" {
		note += ", and no replica ever had more"
	} else {
		note += "; may be lost: " + found.lost
		d.Env.Log.Warn("a failover may lose writes", "switch", s.ID, "lost", found.lost)
	}
	passed := ignored(list, d.survey.unrecordedServers(d.Env.Store.State().Group(s.Group), s.FromAddress), found.address)
	for _, what := range passed {
		note += "; " + what
		d.Env.Log.Warn("a failover passes over a server that has more", "switch", s.ID, "what", what)
	}
	found.why = strings.Join(append([]string{found.why}, passed...), "; ")
	out := next(fsm.StatePromoting, sentences(g.story, note))
	out.Chosen, out.Replicas, out.MayBeLost, out.Incarnation = found.address, rows, found.lost, drained.Incarnation
	out.Checks = append(g.checks, choiceCheck(list, found))
	out.Received = replicas.Storable(d.Env, fsm.Received{Address: found.address, Position: chosen.received})
	out.Joining = d.survey.membership(s.Group, found.address) == fsm.ReplicaJoining
	return out
}

// lostByFilters describes what a replica's filters have dropped although its GTIDs are complete, or returns "".
func (d *driver) lostByFilters(address string) string {
	if why := d.filters.unread(address); why != "" {
		return fmt.Sprintf("whatever %s has dropped (%s)", address, why)
	}
	beat := d.filters.Agent(address)
	if beat.Clients == nil || len(beat.Clients.Filters) == 0 {
		return ""
	}
	return fmt.Sprintf("whatever the filters of %s have dropped (%s)", address, strings.Join(slices.Sorted(maps.Keys(beat.Clients.Filters)), ", "))
}

// sentences joins the texts that are not empty.
func sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "; ")
}

// stopReceiving stops every recorded replica's receiver and returns the positions. Under PolicyAvailable the timeout is short.
func (d *driver) stopReceiving(ctx context.Context, s *fsm.Switch, policy string, wait time.Duration) ([]fsm.Replica, []contender) {
	if policy == fsm.PolicyAvailable {
		wait = min(wait, d.Waits.Grace)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	addresses := d.survey.recorded(s)
	rows, list := make([]fsm.Replica, len(addresses)), make([]contender, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() { rows[i], list[i] = d.stopReceivingOne(ctx, s, policy, address) })
	}
	all.Wait()
	d.survey.screenErrants(d.Env.Store.State().Group(s.Group), list)
	for i, c := range list {
		rows[i].Note = cmp.Or(rows[i].Note, c.excluded.Text)
	}
	return rows, list
}

func (d *driver) stopReceivingOne(ctx context.Context, s *fsm.Switch, policy, address string) (fsm.Replica, contender) {
	var state api.AgentState
	body := api.StopReceivingDatasourceRequest{HostGroup: s.Group, Primary: source(s)}
	final := func(err error) bool {
		return fleet.Refused(err) || policy == fsm.PolicyAvailable && d.away(err)
	}
	err := d.retry(ctx, 0, final, func(ctx context.Context) (err error) {
		if state, err = d.orderAgent(ctx, address, api.StopReceivingDatasource, d.meta(), body); err == nil && state.Receiving {
			err = api.Errorf(api.NotReady, "it still receives")
		}
		return err
	})
	row := fsm.Replica{Address: address}
	c := contender{address: address}
	if err != nil {
		row.Note, c.excluded = display.Line(err), because(display.Line(err))
		return row, c
	}
	row.Stopped, row.Received = true, receivedOf(state)
	c.stopped, c.received, c.applied, c.highWater = true, row.Received, appliedOf(state), state.HighWater
	if state.Flavor == api.FlavorMySQL && (state.Outside || state.Unfit != "") {
		c = outsideMySQL(c, replicas.UUID(d.Env.Store.State(), s.FromAddress), state)
	} else if isOutside(state) {
		c = outside(c, s, state)
	}
	c.hostCrashed = state.HostCrashed
	if c.outside {
		c.forgot = c.hostCrashed && state.Forgot // R36
		row.Stopped, row.Received, row.Note = c.stopped, c.received, c.excluded.Text
		return row, c
	}
	c.forgot, c.purged = state.Forgot, state.GTIDPurged // R27
	if g := d.Env.Store.State().Group(s.Group); g != nil {
		server := d.survey.describe(d.Env.Store.State(), g, address)
		server.Settings = s.Settings
		server.Stopped(state, c.received, c.applied)
		c.judge(d.Env.Store.State(), server)
	}
	c.excluded = d.exclusion(s, c, state.Incarnation)
	if state.Dead {
		c.noSource = "its server is dead"
	}
	row.Note, c.noSource = c.excluded.Text, cmp.Or(state.Unfit, c.noSource, d.filters.unread(address))
	if state.Source != s.FromAddress && slices.Contains(s.Members, state.Source) { // as an earlier leader's catch-up leaves it
		row.Note = sentences(row.Note, "it last received from "+state.Source)
	}
	return row, c
}

func receivedOf(s api.AgentState) string {
	if s.Received == "" && s.Binlog != nil {
		return s.Binlog.GTIDIOPos
	}
	return s.Received
}

func appliedOf(s api.AgentState) string {
	if s.Applied == "" && s.Binlog != nil {
		return s.Binlog.GTIDSlavePos
	}
	return s.Applied
}
