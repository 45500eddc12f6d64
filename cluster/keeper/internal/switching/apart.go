package switching

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// This file holds what a switch does about replicas that are apart from the record (R30).

// notMember says why a replica is no member, or returns "".
func (v Survey) notMember(group, address string) string {
	state := v.Env.Store.State()
	if g := state.Group(group); g != nil && g.Replica(address) != fsm.ReplicaMember && state.Apart(g, address) != "" {
		return fsm.WhyApart(state.Apart(g, address))
	}
	return replicas.NotMember(v.membership(group, address))
}

// withoutApart drops the servers that are apart. No switch waits for them: their agents act on the next grant.
func (v Survey) withoutApart(group string, addresses []string) []string {
	state := v.Env.Store.State()
	g := state.Group(group)
	return slices.DeleteFunc(slices.Clone(addresses), func(address string) bool { return g != nil && state.Apart(g, address) != "" })
}

// Acknowledgers lists the servers that may acknowledge under a primary.
func Acknowledgers(state *fsm.State, g *fsm.HostGroup, primary string) []string {
	return slices.DeleteFunc(slices.Clone(g.Datasources), func(address string) bool {
		return address == primary || state.ApartFrom(g, primary, address) != ""
	})
}

// toNeighbour reports whether s is a planned switch within the primary's zone, under the zone rule.
func (v Survey) toNeighbour(s *fsm.Switch) bool {
	state := v.Env.Store.State()
	g := state.Group(s.Group)
	return g != nil && !failover(s) && state.Neighbour(g, s.ToAddress)
}

// liveMember names a member whose agent sends heartbeats, or returns "". A neighbour, which is a replica in the primary's zone, gives
// no failsafe promises. Preparing it alone would not end the old primary's failsafe lease, so a switch to a neighbour prepares this
// member too (R13, R17).
func (v Survey) liveMember(s *fsm.Switch) string {
	for _, address := range v.recorded(s) {
		if v.membership(s.Group, address) == fsm.ReplicaMember && v.Presence.Agent(address).Fresh() {
			return address
		}
	}
	return ""
}

const noLiveMember = "no replica outside the primary's zone is a member of the record"

// checkNeighbour takes the place of checkMember in a switch to a neighbour.
func (d *driver) checkNeighbour(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleMember, Input: s.ToAddress + " is in the primary's zone", Detail: noLiveMember}
	if unfit := d.Presence.Agent(s.ToAddress).Unfit; unfit != "" {
		check.Detail = unfit
	} else if liveMember := d.survey.liveMember(s); liveMember != "" {
		check.OK, check.Detail = true, "the member "+liveMember+" is prepared with it"
	}
	return check
}

// excuseNeighbour overrides the agent's check that the candidate acknowledges commits, because the zone rule forbids a neighbour to do
// so.
func (v Survey) excuseNeighbour(s *fsm.Switch, checks []api.Check) []api.Check {
	if i := slices.IndexFunc(checks, func(c api.Check) bool { return c.Rule == "semi_sync" }); i >= 0 && v.toNeighbour(s) {
		checks[i].OK, checks[i].Detail = true, "it is in the primary's zone"
	}
	return checks
}

// prepareNeighbour prepares the candidate and a live member.
func (d *driver) prepareNeighbour(ctx context.Context, s *fsm.Switch) ([]fsm.Prepared, error) {
	liveMember := d.survey.liveMember(s)
	if liveMember == "" {
		return nil, api.Errorf(api.NotRecorded, "%s", noLiveMember)
	}
	candidate, err := d.prepareOne(ctx, s, s.ToAddress)
	if err != nil {
		return nil, err
	}
	member, err := d.prepareOne(ctx, s, liveMember)
	return []fsm.Prepared{candidate, member}, err
}

// enlist adds to a commit the old primary's running neighbours that are outside the new primary's zone. The first write may
// need their acknowledgement, and otherwise they would join only after the switch.
func (v Survey) enlist(s *fsm.Switch, out *outcome) {
	for out != nil && out.to != fsm.StatePromoting {
		out = out.then
	}
	state := v.Env.Store.State()
	g := state.Group(s.Group)
	if out == nil || g == nil || !g.ZoneRule() || s.ChangesRole() {
		return
	}
	out.Enlist = slices.DeleteFunc(Acknowledgers(state, g, cmp.Or(out.Chosen, s.ToAddress)), func(address string) bool {
		b := v.Presence.Agent(address)
		return state.Apart(g, address) == "" || !b.Answers() || b.Source != s.FromAddress || b.Unfit != ""
	})
}
