package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Receivers says whether anybody hears of incidents.
type Receivers interface {
	Findings(*fsm.State) []api.Finding
	Untold(state *fsm.State, cluster string) (why string)
}

// ShowSwitch returns a switch as operators see it.
func (r *Reporter) ShowSwitch(state *fsm.State, s *fsm.Switch) api.Switch {
	return r.viewSwitch(state, s)
}

// Reports returns what a group's primary and proxies have last said. The findings add the two facts that need a past: a service
// address and a site's role may be on the move.
func (r *Reporter) Reports(state *fsm.State, g *fsm.HostGroup, findings []api.Finding) incident.Reports {
	primary, open := g.Primary(), state.Switch(g.OpenSwitch)
	agent := r.Presence.Agent(primary)
	reports := incident.Reports{
		Group: g, Agentless: state.Agent(primary) == nil,
		Unacknowledged: agent.Answers() && r.groupFacts(state, g, nil).Unwritable,
		Switchover:     open != nil && open.Kind != fsm.KindFailover && !holdsTooLong(open, r.Env.Now()),
	}
	_, reports.PrimaryGone = r.Survey.Outage(state, g)
	if agent.Fresh() {
		reports.Primary = &agent.AgentHeartbeatRequest
	}
	for _, p := range state.AllProxies(g.Cluster) {
		report := incident.ProxyReport{Up: p.Status == fsm.StatusUp, Extra: p.IsLocal() || p.IsInstance()}
		if beat := r.Presence.Proxy(p); beat.Fresh() {
			report.Beat = &beat.ProxyHeartbeatRequest
		}
		reports.Proxies = append(reports.Proxies, report)
	}
	found := func(kind finding.Kind, subject string) bool {
		return slices.ContainsFunc(findings, func(f api.Finding) bool {
			return f.Kind == string(kind) && f.Subject == subject && f.Severity != api.SeverityNote
		})
	}
	reports.AddressUnheld = found(finding.ServiceAddressUnheld, g.Settings.ServiceAddress)
	reports.NoSiteWrites = found(finding.NoSiteWritable, g.Name)
	return reports
}
