package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// situations are the circumstances of one round of checks.
type situations struct {
	fleet     incident.Situation
	groups    map[string]incident.Situation
	servers   map[string]map[string]incident.Situation // by group and address
	adoptions []adoption
}

func (r *Reporter) situations(state *fsm.State, out *report) situations {
	all := situations{
		fleet: incident.MovingIn.If(r.markersAwaitPromotion(state)), adoptions: r.adoptions(state),
		groups: map[string]incident.Situation{}, servers: map[string]map[string]incident.Situation{},
	}
	for _, g := range state.Groups() {
		policy, _ := r.Policies.Of(state, g)
		all.groups[g.Name] = incident.Copying.If(copying(g)) | incident.BackupsGoverned.If(policy.Storage != "" || fsm.Suspended(state))
		servers := apartSituations(state, g)
		for address, apart := range servers {
			servers[address] |= incident.AwaitsCopy.If(out.awaitsCopy(g, address, apart))
		}
		all.servers[g.Name] = servers
	}
	return all
}

// of returns the situation of a finding.
func (all situations) of(f api.Finding) incident.Situation {
	s := all.fleet | all.groups[f.Group] | all.servers[f.Group][f.Subject]
	for _, a := range all.adoptions {
		s |= a.situation(f)
	}
	return s
}

// apartSituations says of each server of a group whether and why it stays outside the semi-sync set.
func apartSituations(state *fsm.State, g *fsm.HostGroup) map[string]incident.Situation {
	servers := map[string]incident.Situation{}
	for _, address := range g.Datasources {
		why := state.Apart(g, address)
		s := incident.Apart | incident.Observer.If(slices.Contains(g.Settings.Observers, address))
		if why != fsm.ApartZone && g.Replica(address) == "" {
			s |= incident.Unneeded | incident.HandsOff.If(why == fsm.ApartHandsOff)
		}
		servers[address] = s.If(why != "")
	}
	return servers
}

// awaitsCopy reports whether a replica is yet to get a copy's data. Its history-abandoned is a note while the rebuilds advance.
func (out *report) awaitsCopy(g *fsm.HostGroup, address string, apart incident.Situation) bool {
	abandoned, found := out.find(finding.HistoryAbandoned, address, g.Name)
	if !found || !g.Rewind.Target.IsCopy() || copying(g) {
		return false
	}
	abandoned, _ = incident.Weigh(abandoned, apart)
	return abandoned.Severity == api.SeverityNote
}

// markersAwaitPromotion reports whether only a promotion can create the commit markers that proxies miss.
func (r *Reporter) markersAwaitPromotion(state *fsm.State) bool {
	movesIn := func(g *fsm.HostGroup) bool { return !g.Site.Writes() && !g.Site.Paired() }
	canPrepare := func(g *fsm.HostGroup) bool {
		live := state.LiveConfig(g.Cluster)
		return !movesIn(g) && live != nil && r.proxied.of(live).replaying[g.Name]
	}
	return slices.ContainsFunc(state.Groups(), movesIn) && !slices.ContainsFunc(state.Groups(), canPrepare)
}
