package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// liveServer is a server whose agent sends heartbeats.
type liveServer struct {
	fleet.AgentBeat
	mayLead bool // a switch may make it the primary
}

// checkRehearsals reports what the agents found when they rehearsed, and what they have not tried.
func (r *Reporter) checkRehearsals(state *fsm.State, g *fsm.HostGroup, out *report) {
	var servers []liveServer
	for _, address := range g.Datasources {
		switch beat, row, apart := r.Presence.Agent(address), state.Agent(address), state.Apart(g, address); {
		case apart == fsm.ApartHandsOff:
		case beat.Fresh():
			servers = append(servers, liveServer{AgentBeat: beat, mayLead: apart != fsm.ApartObserver})
		case !beat.Heard && row != nil && row.Status == fsm.StatusUp:
			out.add(finding.RehearsalUnknown.About(address, "%s: its agent has not reported to this leader yet", datasource(g, address)))
		}
	}
	out.add(judgeRehearsals(g, servers)...)
}

func judgeRehearsals(g *fsm.HostGroup, servers []liveServer) (list []api.Finding) {
	for _, s := range servers {
		if s.Rehearsal != nil { // an older agent has a finding of its own
			found := slices.DeleteFunc(slices.Clone(s.Rehearsal.Findings), func(f api.Finding) bool {
				return f.Kind == string(finding.HandOverMissing) && !g.Settings.AutoFailover // such a group hands nothing over
			})
			list = append(list, located(g, s.Address, finding.Bound(found))...)
		}
	}
	if g.OpenSwitch != "" {
		return list // agents do not rehearse now, and positions move
	}
	up := slices.DeleteFunc(slices.Clone(servers), func(s liveServer) bool { return s.MySQL.Status != 1 || pluginClones(s.AgentBeat) }) // the others have their findings
	for _, s := range up {
		list = slices.Concat(list, untried(g, s, up), failedTrials(g, s, up), twins(g, s, up), differences(g, s, up), expiry(g, s, up), upgradeStep(g, s, up))
		for _, donor := range up {
			list = append(list, located(g, s.Address, finding.Bound(missingPlugins(s, donor)))...)
		}
	}
	return list
}

// trials are the attempts that one agent makes on another's host.
var trials = []struct {
	of      string
	kind    finding.Kind
	failure string // followed by the servers that failed
	needed  func(g *fsm.HostGroup, from, to liveServer) bool
}{
	{api.TrialSource, finding.SourceRefused, "replication from it could not be set up on",
		func(_ *fsm.HostGroup, _, to liveServer) bool { return to.mayLead }},
	{api.TrialPeer, finding.PeerUnreachable, "failsafe would not hold, because its agent cannot be reached from",
		func(g *fsm.HostGroup, from, to liveServer) bool {
			return g.Settings.Failsafe && from.mayLead && to.mayLead && from.Listen != "" && to.Listen != ""
		}},
	{api.TrialDonor, finding.DonorUnreachable, "it could not be cloned to",
		func(_ *fsm.HostGroup, from, to liveServer) bool { return from.Tasks.CanClone && to.Donates() }},
}

// trial returns the outcome of one attempt.
func (s liveServer) trial(of, address string) (_ api.Trial, tried bool) {
	if s.Rehearsal != nil {
		if i := slices.IndexFunc(s.Rehearsal.Trials, func(t api.Trial) bool { return t.Of == of && t.Address == address }); i >= 0 {
			return s.Rehearsal.Trials[i], true
		}
	}
	return api.Trial{}, false
}

// untried reports the checks for which the agent of s has no result yet.
func untried(g *fsm.HostGroup, s liveServer, up []liveServer) []api.Finding {
	if s.Rehearsal == nil || s.Rehearsal.Suspended {
		return nil
	}
	unknown := slices.Clone(s.Rehearsal.Unknown)
	for _, to := range up {
		for _, t := range trials {
			if _, tried := s.trial(t.of, to.Address); !tried && to.Address != s.Address && t.needed(g, s, to) {
				unknown = append(unknown, to.Address+" as a "+t.of+": it has not been tried lately")
			}
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return located(g, s.Address, finding.Bound([]api.Finding{finding.RehearsalUnknown.New("its agent could not check %s", strings.Join(unknown, "; "))}))
}

// failedTrials reports the servers that cannot reach s. NoFollow counts too: older agents send only that, and switches heed it.
func failedTrials(g *fsm.HostGroup, s liveServer, up []liveServer) (list []api.Finding) {
	for _, t := range trials {
		failed := map[string]string{}
		var cause api.Trial
		for _, from := range up {
			got, _ := from.trial(t.of, s.Address)
			if t.of == api.TrialSource {
				got.Error = cmp.Or(got.Error, from.NoFollow[s.Address])
			}
			if got.Error != "" && t.needed(g, from, s) {
				failed[from.Address] = got.Error
				if cause.Remedy == "" || len(got.Commands) > len(cause.Commands) {
					cause = got
				}
			}
		}
		if who, why := display.Names(failed); who != "" && s.JustStarted() {
			return located(g, s.Address, []api.Finding{notRetried(who)})
		} else if who != "" {
			f := t.kind.New("%s %s: %s", t.failure, who, why)
			f.Remedy, f.Commands = cmp.Or(cause.Remedy, f.Remedy), cause.Commands
			f = finding.Bound([]api.Finding{f})[0]
			f.Peers = slices.Sorted(maps.Keys(failed))
			list = append(list, f)
		}
	}
	return located(g, s.Address, list)
}

// notRetried stands in for a failed login that may be older than the server's start.
func notRetried(who string) api.Finding {
	return finding.RehearsalUnknown.New("it has just started, and has not been reached from %s since", who)
}

// differences compares s with the primary and with the servers that would follow s.
func differences(g *fsm.HostGroup, s liveServer, up []liveServer) (list []api.Finding) {
	primary := g.Primary()
	if s.Address == primary || !s.mayLead || s.Rehearsal == nil {
		return nil
	}
	var stranded []string
	purged := cmp.Or(s.GTIDPurged, s.Rehearsal.LogsAfter) // a heartbeat is newer than a rehearsal
	for _, other := range up {
		if other.Address == s.Address {
			continue
		}
		if other.Address == primary {
			list = slices.Concat(list, unlikePrimary(s, other.Rehearsal), tooFewConnections(g, s, other))
		} else if behind(other, purged) {
			stranded = append(stranded, other.Address)
		}
	}
	if len(stranded) > 0 {
		list = append(list, finding.BinlogsPurged.New("its binary logs begin after %s, so %s could not replicate from it", position.Brief(purged), strings.Join(stranded, ", ")))
	}
	return located(g, s.Address, finding.Bound(list))
}

// expiry reports a server that removes binary logs before a delayed replica has applied them. That replica fetches them
// again after a restart or a switch.
func expiry(g *fsm.HostGroup, s liveServer, up []liveServer) []api.Finding {
	if !s.mayLead || s.Rehearsal == nil || s.Rehearsal.LogsExpireS <= 0 {
		return nil
	}
	var latest liveServer
	for _, other := range up {
		if other.Address != s.Address && other.DelayS > latest.DelayS {
			latest = other
		}
	}
	if latest.DelayS < s.Rehearsal.LogsExpireS {
		return nil
	}
	const spareS = 24 * 60 * 60
	f := finding.BinlogsExpire.New("its binary logs expire after %d s and %s is delayed by %d s, so that replica may need a rebuild after a restart or a switch",
		s.Rehearsal.LogsExpireS, latest.Address, latest.DelayS)
	return located(g, s.Address, finding.Bound([]api.Finding{f.With(finding.SQL("", fmt.Sprint("SET GLOBAL binlog_expire_logs_seconds=", latest.DelayS+spareS)))}))
}

// unlikePrimary reports what preflight would refuse in a candidate. Like preflight, it accepts a domain that s has replicated.
func unlikePrimary(s liveServer, primary *api.Rehearsal) (list []api.Finding) {
	own := s.Rehearsal
	if primary == nil || primary.Series == "" || own.Series == "" {
		return nil // reported as unknown
	}
	if applied, _ := gtid.Parse(s.Applied); own.Domain != primary.Domain && applied.Last(own.Domain).Seq == 0 {
		list = append(list, finding.DomainDiffers.New("its gtid_domain_id is %d and the primary's %d, so as the primary it would begin a second stream",
			own.Domain, primary.Domain).With(finding.SQL("", fmt.Sprint("SET GLOBAL gtid_domain_id=", primary.Domain))))
	}
	return list
}

// tooFewConnections reports a candidate that could not take the primary's present sessions, with room for the other servers.
func tooFewConnections(g *fsm.HostGroup, s, primary liveServer) []api.Finding {
	limit := func(s liveServer) (int, bool) {
		if s.Clients == nil {
			return 0, false
		}
		most, err := strconv.Atoi(s.Clients.Settings["max_connections"])
		return most, err == nil
	}
	own, known := limit(s)
	theirs, alsoKnown := limit(primary)
	reported := slices.ContainsFunc(s.Rehearsal.Findings, func(f api.Finding) bool { return finding.Kind(f.Kind) == finding.ConnectionsFull })
	if !known || !alsoKnown || reported || own >= theirs || primary.MySQL.Connected+len(g.Datasources) <= own {
		return nil
	}
	f := finding.ConnectionsFull.New("it allows %d connections and the primary has about as many or more, so clients would be refused after a failover", own)
	return []api.Finding{f.With(finding.SQL("", fmt.Sprint("SET GLOBAL max_connections=", theirs)))}
}

// behind reports whether a replica has applied less than reach. Its relay log does not count, because a new source deletes it.
// A server that does not replicate or needs a rebuild, or a position that is unreadable, has a finding of its own.
func behind(s liveServer, reach string) bool {
	needed, err := gtid.Parse(reach)
	if err != nil || s.Source == "" || s.Tasks.Rebuild != "" {
		return false
	}
	lacks := func(position string) bool {
		has, err := gtid.Parse(position)
		return err == nil && !has.Covers(needed)
	}
	// An old primary's first report with a source can still have the gtid_slave_pos from before its own writes.
	return lacks(s.Applied) && lacks(s.Position)
}

// rehearsedOf returns the age of the oldest attempt behind an agent's findings, or nil.
func rehearsedOf(beat fleet.AgentBeat) *int64 {
	if beat.Rehearsal == nil {
		return nil
	}
	return new(beat.Rehearsal.AgeMS + beat.Age.Milliseconds())
}
