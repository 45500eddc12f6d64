package health

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/directory"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/verify"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Findings returns the current findings, the most severe first.
func (r *Reporter) Findings() []api.Finding { return r.findings(r.Env.Store.State()) }

// findings runs every check. It reads only memory. Status, the metric, hooks and Zabbix all show its result.
func (r *Reporter) findings(state *fsm.State) []api.Finding {
	out := &report{}
	out.absences, _ = r.followAbsences(state)
	for _, g := range state.Groups() {
		r.checkPrimary(state, g, out)
	}
	r.checkLeader(out)
	r.checkKeepers(state, out)
	r.checkServed(state, out)
	out.add(r.Rehearsal.Findings()...)
	out.add(r.Rotations(state)...)
	r.checkSuspension(state, out)
	r.checkEmpty(state, out)
	r.checkProxies(state, out)
	r.checkServiceAddresses(state, out)
	r.checkTwins(out)
	if r.leading() {
		r.checkRoutes(state, out)
		r.checkLocalProxies(state, out)
	}
	for _, g := range state.Groups() {
		out.group = g.Name
		r.checkHolds(state, g, out)
		r.checkFrozen(state, g, out)
		r.checkRewind(state, g, out)
		r.checkSite(state, g, out)
		if g.Rewind.Holds() { // the rewind explains what the other checks would find
			r.checkServers(state, g, out)
			continue
		}
		r.checkRecord(state, g, out)
		r.checkApart(state, g, out)
		r.checkSwitch(state, g, out)
		r.checkServers(state, g, out)
		if r.leading() { // only the leader has the heartbeats
			r.checkPasswords(state, g, out)
			r.checkReach(state, g, out)
			r.checkObstacles(state, g, out)
			r.checkFit(state, g, out)
			r.checkStandbyClients(state, g, out)
			r.checkXA(g, out)
			r.checkErrants(state, g, out)
			r.checkFlavor(state, g, out)
			r.checkSeries(g, out)
			r.checkSets(state, g, out)
			r.checkEvidence(state, g, out)
			r.checkWrites(state, g, out)
			r.checkReplay(state, g, out)
			out.add(r.proxied.mergedGrants(state.LiveConfig(g.Cluster), g, r.Presence.Agent(g.Primary()).Rehearsal)...)
			r.checkLag(state, g, out)
			r.checkDelays(state, g, out)
			r.checkArchive(g, out)
			r.checkBackupPolicy(state, g, out)
			r.checkSettings(state, g, out)
			r.checkEncryption(g, out)
			r.checkEvents(g, out)
			r.checkRehearsals(state, g, out)
			out.add(verify.Findings(r.Env.Agents, state, g, r.Env.Now())...)
		}
	}
	out.group = ""
	r.checkDisks(state, out)
	checkHooks(state, out)
	out.add(r.Receivers.Findings(state)...)
	out.add(directory.Findings(state)...)
	out.add(r.Listeners(state)...)
	out.add(tasks.Findings(r.Env, state)...)
	out.add(r.Trust.Findings(state)...)
	out.add(r.Zabbix()...)
	out.add(r.Locks()...)
	return r.conclude(state, out)
}

// conclude gives the checks' findings their remedies, severities, starts and incidents.
func (r *Reporter) conclude(state *fsm.State, out *report) []api.Finding {
	around := r.situations(state, out)
	for _, a := range around.adoptions {
		out.add(a.finding(r.Env.Now()))
	}
	var list []api.Finding
	for _, found := range out.list {
		if f, shown := incident.Weigh(found, around.of(found)); shown {
			list = append(list, out.advise(state.Group(f.Group), f))
		}
	}
	now := r.Env.Now()
	r.Timeline.Date(list, now)
	list = r.fold(state, out.absences, list)
	r.Timeline.Record(list, now)
	return list
}

// lasted returns for how long this leader has found a kind about a host group.
func (r *Reporter) lasted(kind finding.Kind, g *fsm.HostGroup) time.Duration {
	return r.Timeline.Lasted(incident.ID{Kind: string(kind), Group: g.Name, Subject: g.Name}, r.Env.Now())
}

// advise fits a finding's remedy to its group, which may be nil, and to the other findings.
func (out *report) advise(g *fsm.HostGroup, f api.Finding) api.Finding {
	if g != nil && g.Flavor == api.FlavorMySQL {
		f = forMySQL(f)
	}
	return out.leaveToClone(g, out.withholdRebuild(f))
}

// report collects the findings of one round of checks.
type report struct {
	group string // that is being checked
	list  []api.Finding
	index map[incident.ID]int

	absences []fsm.Absence // before the first check
}

// find returns a finding of this round.
func (out *report) find(kind finding.Kind, subject, group string) (_ api.Finding, found bool) {
	i, found := out.index[incident.ID{Kind: string(kind), Group: group, Subject: subject}]
	if !found {
		return api.Finding{}, false
	}
	return out.list[i], true
}

// add notes findings. Two with one identity become one, so that each is one series of the metric.
func (out *report) add(findings ...api.Finding) {
	if out.index == nil {
		out.index = map[incident.ID]int{}
	}
	for _, f := range findings {
		f.Group = cmp.Or(f.Group, out.group)
		i, seen := out.index[incident.IDOf(f)]
		if !seen {
			out.index[incident.IDOf(f)] = len(out.list)
			out.list = append(out.list, f)
			continue
		}
		first := out.list[i].With(f.Commands...)
		first.Text += "; " + f.Text
		if first.Severity == api.SeverityNote || f.Severity == api.SeverityCritical {
			first.Severity = f.Severity
		}
		out.list[i] = first
	}
}
