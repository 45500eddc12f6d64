package switching

import (
	"cmp"
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	ruleFlavor   = "every server has the group's flavor"
	ruleLength   = "the GTID sets fit into the record"
	ruleWritten  = "the primary has a transaction"
	rulePurged   = "every replica has what the candidate has purged"
	ruleVersions = "no replica is older than the candidate"
	ruleShutdown = "the primary's shutdown confirmed nothing more"
)

const shutdownRemedy = "start the old primary again, or fail over with policy " + fsm.PolicyAvailable + ", which records the loss"

// checkFlavors refuses a planned switch in a group of mixed flavours. A failover needs only its candidate, because a foreign
// server is never recorded. A sound MariaDB group adds no check.
func (v Survey) checkFlavors(g *fsm.HostGroup, s *fsm.Switch) []fsm.Check {
	check := fsm.Check{Rule: ruleFlavor, OK: true, Input: cmp.Or(g.Flavor, api.FlavorMariaDB)}
	for _, address := range s.Members {
		if why := v.foreign(g, address); why != "" && v.Presence.Agent(address).Fresh() {
			check.OK, check.Detail = check.OK && failover(s) && address != s.ToAddress, sentences(check.Detail, address+": "+why)
		}
	}
	if !g.IsMySQL() && check.Detail == "" {
		return nil
	}
	return []fsm.Check{check}
}

// foreign is [fleet.Foreign] for the last heartbeat, if there is one.
func (v Survey) foreign(g *fsm.HostGroup, address string) string {
	if beat := v.Presence.Agent(address); beat.Heard {
		return fleet.Foreign(g, beat.AgentHeartbeatRequest)
	}
	return ""
}

// checkLength refuses a switch whose transitions would not fit into the log.
func (v Survey) checkLength(g *fsm.HostGroup) fsm.Check {
	longest, limit := 0, position.Limit(len(g.Datasources))
	for _, address := range g.Datasources {
		beat := v.Presence.Agent(address)
		longest = max(longest, len(beat.Position), len(beat.Received))
	}
	check := fsm.Check{Rule: ruleLength, OK: longest <= limit, Input: fmt.Sprintf("%d bytes, at most %d", longest, limit)}
	if !check.OK {
		check.Detail = "gtid_executed has too many UUIDs, tags or gaps: fill the gaps with empty transactions on the primary"
	}
	return check
}

// examineMySQLFailover adds MySQL's rules to a failover's preflight. The choice of the candidate heeds purged sets and versions.
func (d *driver) examineMySQLFailover(g *fsm.HostGroup, s *fsm.Switch) []fsm.Check {
	checks := []fsm.Check{d.survey.checkLength(g)}
	if g.Shutdown.Position == "" {
		return checks
	}
	check := fsm.Check{Rule: ruleShutdown, OK: true, Input: "the candidate must cover " + position.Brief(g.Shutdown.Position)}
	if position.Check(g.Shutdown.Position) != nil && d.Presence.Agent(s.FromAddress).MySQL.Status != 1 {
		check.OK, check.Input, check.Detail = s.Policy == fsm.PolicyAvailable, d.Replicas.ShutdownRisk(g, gtid.Set{}), shutdownRemedy
	}
	return append(checks, check)
}

// foreseeShutdown judges a shutdown by the replicas' last heartbeats. A real failover does not trust those.
func (v Survey) foreseeShutdown(g *fsm.HostGroup, policy string) []fsm.Check {
	left := gtid.Set{}
	for _, address := range g.ReplicaSet() {
		left = left.Union(position.Read(v.Presence.Agent(address).Received))
	}
	risk, primary := v.Replicas.ShutdownRisk(g, left), v.Presence.Agent(g.Primary())
	if risk == "" || primary.Answers() {
		return nil
	}
	return []fsm.Check{{Rule: ruleShutdown, OK: policy == fsm.PolicyAvailable, Input: risk, Detail: shutdownRemedy}}
}

// examineMySQLPlanned adds MySQL's rules to a planned switch's preflight.
func (d *driver) examineMySQLPlanned(ctx context.Context, g *fsm.HostGroup, s *fsm.Switch, primary, candidate api.AgentState) []fsm.Check {
	checks := []fsm.Check{d.survey.checkLength(g), d.checkPurged(ctx, g, s, candidate.GTIDPurged), d.checkVersions(g, s, candidate.Version)}
	if primary.Binlog != nil && primary.Binlog.GTIDBinlogPos == "" {
		checks = append(checks, fsm.Check{Rule: ruleWritten, Input: "gtid_executed is empty", Detail: "a switch needs a position: the primary's agent writes one once a replica acknowledges, or write once yourself"})
	}
	return checks
}

// checkPurged refuses a candidate that cannot supply what another server lacks. That server's replication would stop with
// error 13114, and the first write might wait for it.
func (d *driver) checkPurged(ctx context.Context, g *fsm.HostGroup, s *fsm.Switch, gtidPurged string) fsm.Check {
	purged := position.Read(gtidPurged)
	check := fsm.Check{Rule: rulePurged, OK: true, Input: "gtid_purged is " + cmp.Or(position.Brief(gtidPurged), "empty")}
	return d.everyFollower(g, s, check, func(beat fleet.AgentBeat) string {
		if position.Read(beat.Applied).Covers(purged) {
			return ""
		}
		state, err := d.orderAgent(ctx, beat.Address, api.StateFetch, nil, api.StateFetchRequest{}) // the heartbeat may be older than the purge
		lacks := purged.Minus(position.Read(appliedOf(state)))
		if err = cmp.Or(err, lacks.Err()); err != nil {
			return fmt.Sprintf("cannot be compared (%v)", err)
		}
		if lacks.Empty() {
			return ""
		}
		return "lacks " + position.Text(lacks) + ", and could not follow: let it catch up, or choose another candidate"
	})
}

// checkVersions refuses a candidate of a newer series than another replica. A server replicates only to the same or a newer series.
// The candidate's agent compares it with the primary.
func (d *driver) checkVersions(g *fsm.HostGroup, s *fsm.Switch, version string) fsm.Check {
	return d.everyFollower(g, s, fsm.Check{Rule: ruleVersions, OK: true, Input: "the candidate runs " + version}, func(beat fleet.AgentBeat) string {
		if beat.Address == s.FromAddress || !position.OlderSeries(beat.ServerVersion, version) {
			return ""
		}
		return "runs " + beat.ServerVersion + ": upgrade it first"
	})
}

// everyFollower adds to a check the objections of the running servers that would follow the candidate. An observer's
// objection is shown and refuses nothing, because a delayed observer would block switches for as long as its delay.
func (d *driver) everyFollower(g *fsm.HostGroup, s *fsm.Switch, check fsm.Check, objection func(fleet.AgentBeat) string) fsm.Check {
	for _, address := range followers(s) {
		beat, apart := d.Presence.Agent(address), d.Env.Store.State().Apart(g, address)
		broken := beat.Unfit != "" || beat.Tasks.Rebuild != ""
		leftAlone := apart == fsm.ApartHandsOff || apart == fsm.ApartAbandoned
		if !beat.Answers() || broken || leftAlone {
			continue // it follows nobody
		}
		if why := objection(beat); why != "" {
			check.OK, check.Detail = check.OK && apart == fsm.ApartObserver, sentences(check.Detail, address+" "+why)
		}
	}
	return check
}
