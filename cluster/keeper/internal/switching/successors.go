package switching

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// successors ranks a group's replicas for a planned switch: the best first, and the barred ones last. Whoever wants such a
// switch takes the first one whose preflight passes. A clean stop calls this itself, and zeroctl gets the list from a dry run.
func (v Survey) successors(state *fsm.State, g *fsm.HostGroup, waived ...*eligibility.Condition) []contender {
	var list []contender
	for i, address := range g.Datasources {
		if i == g.Writable {
			continue
		}
		server := v.describe(state, g, address)
		verdict := eligibility.Judge(eligibility.Switchover, server).Without(waived...)
		list = append(list, contender{
			address: address, received: server.Received, applied: server.Applied, zone: state.Zone(address), verdict: verdict, excluded: verdict.Bar(),
		})
	}
	v.screenOtherRows(list)
	slices.SortStableFunc(list, func(a, b contender) int {
		return cmp.Or(flag(b.eligible())-flag(a.eligible()), eligibility.Compare(a.verdict, b.verdict))
	})
	return list
}

// screenOtherRows excludes the replicas with other rows while a sound one replicates. A moment's lag of the sound one would
// otherwise fail its preflight, and give the clients other rows for good.
func (v Survey) screenOtherRows(list []contender) {
	sound := slices.IndexFunc(list, func(c contender) bool {
		beat := v.Presence.Agent(c.address)
		replicates := beat.Receiving && beat.LagMS >= 0 && beat.DelayS == 0
		return replicates && c.eligible() && len(c.verdict.Without(eligibility.Lagging, eligibility.Crashed).Drawbacks()) == 0
	})
	if sound < 0 {
		return
	}
	for i, c := range list {
		list[i].excluded = cmp.Or(c.excluded, c.verdict.OtherRows())
	}
}

// fillSuccessor aims the dry run of a planned switch that names no candidate at the best one, and returns the ranking.
func (v Survey) fillSuccessor(ctx context.Context, state *fsm.State, g *fsm.HostGroup, request *fsm.RequestSwitch) ([]api.SwitchCandidate, error) {
	v.awaitFirstHeartbeats(ctx, g)
	list := v.successors(state, g)
	if len(list) > 0 && !list[0].eligible() { // the preflight refuses missing rows too, and names the flag that accepts them
		list = v.successors(state, g, eligibility.LacksRows)
	}
	if len(list) > 0 && list[0].eligible() {
		request.To = slices.Index(g.Datasources, list[0].address)
		return viewOf(list, list[0].address), nil
	}
	why := ""
	for _, c := range list {
		why = sentences(why, c.address+": "+c.excluded.Text)
	}
	return viewOf(list, ""), api.Errorf(api.NoCandidate, "no replica can become the primary: %s", cmp.Or(why, "the host group has no other server"))
}

// awaitFirstHeartbeats gives the agents a lease's time to find a new leader, which would otherwise take them for silent.
func (v Survey) awaitFirstHeartbeats(ctx context.Context, g *fsm.HostGroup) {
	expected := func(address string) bool {
		beat := v.Presence.Agent(address)
		return !beat.Heard && !beat.Silent
	}
	for slices.ContainsFunc(g.Datasources, expected) && wait.Sleep(ctx, orderPauseMax) {
	}
}
