package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkFlavor reports the servers, agents and proxies that have no part in a group because of its flavour.
func (r *Reporter) checkFlavor(state *fsm.State, g *fsm.HostGroup, out *report) {
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		switch why := fleet.Foreign(g, beat.AgentHeartbeatRequest); {
		case !beat.Fresh() || why == "":
		case beat.KnowsFlavor:
			out.add(finding.FlavorDiffers.About(address, "%s: %s", datasource(g, address), why))
		default:
			out.add(finding.TooOldForMySQL.About(address, "%s: %s", datasource(g, address), why))
		}
	}
	for _, p := range r.Voters.Active(state, g.Cluster) {
		if beat := r.Presence.Proxy(p); g.IsMySQL() && beat.Fresh() && !beat.KnowsFlavor {
			out.add(finding.TooOldForMySQL.About(p.ID, "proxy %s (version %s) is too old for the MySQL host group %s, and sends it no writes", p.ID, p.Version, g.Name))
		}
	}
}

// checkSets reports what a comparison of a MySQL group's UUIDs and GTID sets shows.
func (r *Reporter) checkSets(state *fsm.State, g *fsm.HostGroup, out *report) {
	if !g.IsMySQL() || g.OpenSwitch != "" {
		return
	}
	primary := g.Primary()
	beat := r.Presence.Agent(primary)
	if limit := position.Limit(len(g.Datasources)); len(beat.Position) > limit/2 {
		out.add(finding.GTIDSetLong.About(g.Name, "host group %s: gtid_executed has %d bytes, and above %d no switch or failover runs", g.Name, len(beat.Position), limit))
	}
	r.checkUnlogged(g, out)
	owners := map[string]string{beat.ServerUUID: primary}
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if address == primary || !beat.Fresh() {
			continue
		}
		if other, taken := owners[beat.ServerUUID]; taken && beat.ServerUUID != "" {
			out.add(finding.ServerUUIDTwice.About(address, "%s: its server_uuid %s is also that of %s", datasource(g, address), beat.ServerUUID, other))
			continue
		}
		owners[beat.ServerUUID] = address
		if why, skipped := r.Replicas.Unready(state, g, address); skipped && state.Apart(g, address) != fsm.ApartHandsOff {
			out.add(finding.TransactionsSkipped.About(address, "%s: %s", datasource(g, address), why).With(finding.Zeroctl("clone", "start", address, "--force")))
		}
	}
}

// checkUnlogged reports a MySQL primary that no replica can follow, because all of them lack what its binary logs lack too.
// A lossless group then writes nothing, and the primary's waiting commits block the clone that would end that.
func (r *Reporter) checkUnlogged(g *fsm.HostGroup, out *report) {
	primary := g.Primary()
	lacks, heard := position.Read(r.Presence.Agent(primary).GTIDPurged), false
	for _, address := range g.Datasources {
		switch beat := r.Presence.Agent(address); {
		case address == primary:
		case g.Replica(address) == fsm.ReplicaMember || !beat.Answers():
			return
		default:
			lacks, heard = lacks.Minus(position.Read(beat.Received)).Minus(position.Read(beat.Applied)), true
		}
	}
	if heard && lacks.IsMySQL() {
		out.add(finding.TransactionsSkipped.About(primary, "%s has %s, which neither its binary logs nor any replica has: "+
			"a purge or SET GLOBAL gtid_purged does that, and so does a dump without --set-gtid-purged=OFF", datasource(g, primary), position.Text(lacks)).
			Advise("Run `zeroctl group write-alone %s --for 2h`, so that writes go on and the primary can be a donor. Then rebuild the replicas.", g.Name))
	}
}

// pluginClones reports whether a clone into a MySQL server runs. The server is then half open or offline on purpose.
func pluginClones(beat fleet.AgentBeat) bool {
	return beat.Flavor == api.FlavorMySQL &&
		slices.ContainsFunc(beat.Tasks.Reports, func(r api.TaskReport) bool { return r.Kind == api.TaskClone && r.State == api.TaskRunning })
}
