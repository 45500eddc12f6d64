package health

import (
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkApart reports the replicas that stay outside the record, and what their absence means for the group.
func (r *Reporter) checkApart(state *fsm.State, g *fsm.HostGroup, out *report) {
	for _, h := range g.HandsOff {
		out.add(finding.HandsOff.About(h.Address, "%s is in maintenance mode, %s", datasource(g, h.Address), h.Hold).With(giveBack(g, h.Address)))
	}
	if g.OpenSwitch != "" || g.IsFrozen() || !r.leading() {
		return
	}
	for _, address := range g.Datasources {
		if apart := state.Apart(g, address); apart != "" && apart != fsm.ApartAbandoned {
			r.checkApartServer(state, g, address, apart, out)
		}
	}
	r.checkZones(state, g, out)
	checkSuccession(state, g, out)
}

func (r *Reporter) checkApartServer(state *fsm.State, g *fsm.HostGroup, address, apart string, out *report) {
	beat, primary, name := r.Presence.Agent(address), g.Primary(), datasource(g, address)
	if g.Replica(address) != "" {
		out.add(finding.ApartRecorded.About(address, "%s is still in the semi-sync set, although %s: %s", name, fsm.WhyApart(apart), r.Replicas.Awaited(state, g, address)))
	}
	follows := beat.Source == primary && beat.Receiving
	switch {
	case !beat.Answers(): // already reported as a server or agent problem
	case !beat.KnowsApart && apart == fsm.ApartHandsOff:
		out.add(finding.ApartAgentOld.About(address, "%s: its agent is too old to leave it alone, and restarts its replication", name))
	case !beat.KnowsApart && apart == fsm.ApartObserver:
		out.add(finding.ApartAgentOld.About(address, "%s: its agent is too old for a read replica: it may lift the delay, or back up delayed data", name))
	case !beat.KnowsApart && beat.Source == "":
		out.add(finding.ApartAgentOld.About(address, "%s: its agent is too old to let a former primary replicate outside the semi-sync set", name))
	case !follows && apart != fsm.ApartHandsOff:
		out.add(finding.ApartNotFollowing.About(address, "%s does not receive from the primary %s", name, primary))
	}
}

// checkZones reports what keeps the zone rule from working, and a relaxed rule.
func (r *Reporter) checkZones(state *fsm.State, g *fsm.HostGroup, out *report) {
	if !g.Settings.CrossZoneAck {
		return
	}
	zone, outside, neighbour := state.Zone(g.Primary()), false, false
	for _, address := range g.Datasources {
		own, beat, recorded := state.Zone(address), r.Presence.Agent(address), g.Replica(address)
		if own == "" && state.Agent(address) != nil && !slices.Contains(g.Settings.Observers, address) {
			out.add(finding.ZoneUnknown.About(address, "%s has no zone, so cross_zone_ack counts no server as outside its zone", datasource(g, address)))
		}
		alive := !beat.Silent && (!beat.Heard || beat.MySQL.Status == 1)
		if zone != "" && own != "" && own != zone && recorded != "" && recorded != fsm.ReplicaLeaving {
			outside = outside || alive
		}
		neighbour = neighbour || alive && beat.Tasks.Rebuild == "" && state.Apart(g, address) == fsm.ApartZone
	}
	switch f := finding.ZoneRuleRelaxed.About(g.Name, "the zone rule of host group %s is relaxed, %s; the loss of the primary's zone can lose writes",
		g.Name, g.ZonesRelaxed); {
	case g.ZonesRelaxed.On && outside:
		out.add(f.With(finding.Zeroctl("group", "relax-zones", g.Name, "off")))
	case g.ZonesRelaxed.On:
		f.Severity = api.SeverityNote
		out.add(f.Advise("Bring back a replica in another zone."))
	case !outside:
		out.add(zoneUnacknowledged(g, zone, neighbour))
	}
}

// zoneUnacknowledged offers to relax the rule only if the rule holds back a neighbour that could acknowledge.
func zoneUnacknowledged(g *fsm.HostGroup, zone string, neighbour bool) api.Finding {
	result := "so writes wait"
	if g.MayDegrade() {
		result = "so no write has a second copy for certain"
	}
	f := finding.ZoneUnacknowledged.About(g.Name, "host group %s: no replica outside the primary's zone %q can acknowledge, %s", g.Name, zone, result)
	if !neighbour {
		return f.Advise("Bring back a replica in another zone. The primary's zone has none that could acknowledge, so relaxing the rule does not help.")
	}
	return f.With(finding.Zeroctl("group", "relax-zones", g.Name, "on", "--reason", "no replica in another zone"))
}

// checkSuccession reports a group whose next primary would wait for the old one, because all other replicas are apart. It is
// only a note if no command helps, as in a group of two.
func checkSuccession(state *fsm.State, g *fsm.HostGroup, out *report) {
	primary := g.Primary()
	alone := loneSuccessors(state, g, primary)
	if len(alone) == 0 || len(g.Datasources) < 3 || g.MayDegrade() {
		return
	}
	f := finding.FailoverUnacknowledged.About(g.Name, "host group %s: after a failover to %s no other replica may acknowledge, so writes would wait for %s",
		g.Name, strings.Join(alone, " or "), primary)
	all := *g
	all.HandsOff = nil
	better := slices.IndexFunc(g.Datasources, func(address string) bool {
		return g.Replica(address) == fsm.ReplicaMember && len(loneSuccessors(state, g, address)) == 0
	})
	switch {
	case len(loneSuccessors(state, &all, primary)) == 0:
		f = f.Advise("Give the servers back as soon as the work allows.")
		for _, h := range g.HandsOff {
			f = f.With(giveBack(g, h.Address))
		}
	case better >= 0:
		f = f.Advise("Move the primary to a zone with a second server.").
			With(finding.Zeroctl("switch", "start", "--group", g.Name, "--to", strconv.Itoa(better), "--reason", "a zone with a second server"))
	default:
		f.Severity = api.SeverityNote
	}
	out.add(f)
}

// loneSuccessors lists the replicas that could take over from primary, and would have nobody else to acknowledge.
func loneSuccessors(state *fsm.State, g *fsm.HostGroup, primary string) []string {
	return slices.DeleteFunc(switching.Acknowledgers(state, g, primary), func(next string) bool {
		other := func(address string) bool { return address != primary }
		return slices.Contains(g.Settings.Never, next) || slices.ContainsFunc(switching.Acknowledgers(state, g, next), other)
	})
}

func giveBack(g *fsm.HostGroup, address string) api.RemedyCommand {
	return finding.Zeroctl("group", "hands-off", g.Name, address, "off")
}
