package fleet

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// readServers judges each server of a group as a source of reads. The proxy measures the lag itself. It needs the
// keepers for what a position does not show.
func (s *Server) readServers(state *fsm.State, g *fsm.HostGroup, report api.ReadReport) []api.ReadServer {
	tiers := eligibility.ReadTiers(report.Servers)
	list := make([]api.ReadServer, len(g.Datasources))
	for i, address := range g.Datasources {
		list[i] = api.ReadServer{Address: address, ServerID: Datasource(state, address).ServerID, Tier: tiers[address], Unfit: "it is the primary"}
		if i != g.Writable {
			list[i].Recorded = g.Replica(address) == fsm.ReplicaMember
			list[i].Unfit = eligibility.Judge(eligibility.Reads, s.describe(state, g, address)).Bar().Text
		}
	}
	return list
}

// feedGrant names the servers whose transactions every lossless failover keeps (R27, R41).
func feedGrant(state *fsm.State, g *fsm.HostGroup) *api.FeedGrant {
	alone := g.Degraded.On() && !g.Degraded.Restoring || len(g.Datasources) == 1
	s := state.Switch(g.OpenSwitch)
	feed := api.FeedGrant{WhileHeld: s != nil && (s.Kind == fsm.KindDemote || s.Kind == fsm.KindPromote)}
	for i, address := range g.Datasources {
		if primary := i == g.Writable; alone && primary || !alone && !primary && g.Replica(address) == fsm.ReplicaMember {
			feed.Servers = append(feed.Servers, Datasource(state, address))
		}
	}
	return &feed
}

// InUse reports whether a proxy has a read-only transaction on a replica, or has not yet heard that it must begin no more.
func InUse(beatOf func(*fsm.Proxy) ProxyBeat, state *fsm.State, g *fsm.HostGroup, address string) bool {
	for _, row := range state.AllProxies(g.Cluster) {
		beat := beatOf(row)
		if beat.Fresh() && slices.ContainsFunc(beat.Reads[g.Name].Servers, func(s api.ReadServer) bool { return s.Address == address && s.InUse }) {
			return true
		}
	}
	return false
}
