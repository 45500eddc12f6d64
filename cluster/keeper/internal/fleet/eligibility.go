package fleet

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Heartbeats is the part of [Presence] that has the last heartbeats.
type Heartbeats interface {
	Agent(address string) AgentBeat
	Proxy(p *fsm.Proxy) ProxyBeat
}

// Describe gathers the facts by which the table of eligibility judges a server.
func Describe(beats Heartbeats, times Timing, state *fsm.State, g *fsm.HostGroup, address string) *eligibility.Server {
	own, primary, zone := beats.Agent(address), beats.Agent(g.Primary()), state.Zone(address)
	s := &eligibility.Server{
		Address: address, Report: own.report(), Group: g, Settings: g.Settings,
		Apart: state.Apart(g, address), Near: zone != "" && zone == state.Zone(g.Primary()),
		Drift: fsm.Drift(state, address), Uncompared: fsm.Uncompared(state, address), Compared: fsm.VerificationOf(state, g),
		Primary: primary.report(), PrimaryHad: cmp.Or(primary.PositionBefore, primary.Position), StallLimit: times.Lease,
	}
	if g.IsMySQL() {
		s.PrimaryHad = cmp.Or(primary.AppliedBefore, primary.Position)
	}
	for _, replica := range g.ReplicaSet() {
		s.SetViews = append(s.SetViews, beats.Agent(replica).Clients)
	}
	for _, other := range g.Datasources {
		roundTrip := RoundTrip(beats, other, g.Primary())
		s.RoundTrips = append(s.RoundTrips, roundTrip)
		if other == address {
			s.RoundTrip = roundTrip
		}
	}
	s.AwaitsRetry = own.JustStarted() && slices.ContainsFunc(g.Datasources, func(other string) bool {
		beat := beats.Agent(other)
		return beat.Answers() && beat.failedToReach(address)
	})
	s.Probes = sync.OnceValue(func() []eligibility.Probe { return probes(beats, state, g) })
	return s
}

// RoundTrip returns the round-trip time between two servers, as either one's agent last measured it, or 0. It is at most a
// second, because timeouts grow with it.
func RoundTrip(beats Heartbeats, a, b string) time.Duration {
	us := cmp.Or(beats.Agent(a).RoundTripsUS[b], beats.Agent(b).RoundTripsUS[a])
	return time.Duration(min(max(us, 0), time.Second.Microseconds())) * time.Microsecond
}

func probes(beats Heartbeats, state *fsm.State, g *fsm.HostGroup) (list []eligibility.Probe) {
	for _, p := range state.Proxies(g.Cluster) {
		if beat := beats.Proxy(p); beat.Fresh() && p.Status != fsm.StatusUnreg {
			list = append(list, eligibility.Probe{Proxy: p.ID, Probe: beat.Probes[g.Name]})
		}
	}
	return list
}

func (b AgentBeat) report() eligibility.Report {
	return eligibility.Report{AgentHeartbeatRequest: b.AgentHeartbeatRequest, Heard: b.Heard, Fresh: b.Fresh()}
}

func (s *Server) describe(state *fsm.State, g *fsm.HostGroup, address string) *eligibility.Server {
	return Describe(s.fleet.Presence, s.times, state, g, address)
}

// loadedDump returns Grant.LoadedDump.
func (s *Server) loadedDump(state *fsm.State, g *fsm.HostGroup, address string) string {
	if !eligibility.LacksDump(fsm.VerificationOf(state, g), g.Primary(), address) {
		return ""
	}
	beatOf := func(address string) api.AgentHeartbeatRequest {
		return s.fleet.Presence.Agent(address).AgentHeartbeatRequest
	}
	own := beatOf(address)
	missing := eligibility.ForeignPurged(g, beatOf).Minus(position.Read(own.Applied)).Minus(position.Read(own.Received))
	if own.MySQL.Status != 1 || missing.Err() != nil {
		return ""
	}
	return missing.String()
}

// tellVerdict adds to a replica's grant what its agent needs for /replica, /memberz, scheduled backups and the archive.
func tellVerdict(grant *api.Grant, replica *eligibility.Server) {
	grant.Errant = eligibility.Errant(&replica.Primary.AgentHeartbeatRequest, &replica.AgentHeartbeatRequest)
	grant.Drift, grant.Uncompared = replica.Drift, replica.Uncompared
	if table := eligibility.LackedTable(replica.Compared, replica.Group.Primary(), replica.Address); table != "" {
		grant.Drift = cmp.Or(grant.Drift, table+" differs from the primary")
	}
	lacks := eligibility.Judge(eligibility.Readiness, replica).Bar()
	grant.Membership = &api.Membership{Started: replica.Started, Lacks: lacks.Public()} // /memberz needs no token
}
