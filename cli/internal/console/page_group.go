package console

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Group is the page of one host group.
type Group struct {
	GroupRow
	Flavor      string             `json:"flavor"`
	Policy      string             `json:"policy"`
	Generation  uint64             `json:"generation"`
	Maintenance *api.Hold          `json:"maintenance,omitempty"`
	AckPending  *api.PendingAck    `json:"ackPending,omitempty"`
	Failover    Readiness          `json:"failover"`
	Findings    []api.Finding      `json:"findings" doc:"as in zeroctl status for this group, with those of the whole fleet"`
	Proxies     []api.Proxy        `json:"proxies"`
	Settings    *api.GroupSettings `json:"settings,omitempty"`
	Switches    List[api.Switch]   `json:"switches" doc:"the newest"`
	Uncounted   []Silent           `json:"uncounted,omitempty" doc:"the proxies whose queries the metrics lack"`
	Protections []api.Protection   `json:"protections,omitempty" doc:"what the group has and lacks; absent without a leader"`

	SingleLosses []api.SingleLoss  `json:"singleLosses,omitempty" doc:"the servers and hosts whose loss would stop writes; absent without a leader"`
	Verification *api.Verification `json:"verification,omitempty" doc:"what the comparisons of rows have found"`

	ServiceAddresses []string        `json:"serviceAddresses,omitempty" doc:"who holds each, and who stands by; absent without a leader"`
	Work             List[work.Item] `json:"work" doc:"the long work that runs"`
}

// Protected says in one line what the group has and lacks.
func (g *Group) Protected() string { return view.ProtectionLine(g.Protections) }

// Losses says which single loss would stop writes.
func (g *Group) Losses() []string { return view.LossLines(g.SingleLosses, g.Site) }

// Readiness says whether an automatic failover would work now.
type Readiness struct {
	Verdict string   `json:"verdict" doc:"works, off, refused, doubtful or unknown"`
	Reasons []string `json:"reasons,omitempty"`
	Vetoes  []string `json:"vetoes,omitempty" doc:"the hooks that could still refuse it"`
}

// recentSwitches is how many switches a group's page lists.
const recentSwitches = 5

func loadGroup(r *request) (*Group, error) {
	g, err := r.group(r.query.Get("name"))
	if err != nil {
		return nil, err
	}
	rows := r.rows()
	p := &Group{
		GroupRow: rows.group(g), Flavor: cmp.Or(g.Flavor, api.FlavorMariaDB), Policy: g.Policy, Generation: g.Stamp.Generation,
		Maintenance: g.Maintenance, AckPending: g.AckPending, Uncounted: rows.count.total.Silent,
		Findings: keep(r.findings, func(f api.Finding) bool { return f.Group == "" || f.Group == g.Name }),
		Proxies:  keep(r.view.Proxies, func(p api.Proxy) bool { return p.Cluster == g.Cluster }),
	}
	if r.Live {
		p.Protections = view.Protections(*g, r.view.Members, r.findings)
		p.SingleLosses = view.SingleLosses(*g, r.view, r.findings)
		p.ServiceAddresses = view.ServiceAddresses([]api.Group{*g}, r.view.Proxies)
	}
	detailed, err := read[api.GroupListAnswer](r, api.GroupList, api.GroupListRequest{Name: g.Name}, g.Stamp, g.OpenSwitch)
	if err == nil && (len(detailed.Groups) != 1 || detailed.Groups[0].Detail == nil) {
		err = api.Errorf(api.DataRead, "the keepers gave no details of the group")
	}
	if err != nil {
		p.Failover = Readiness{Verdict: view.Unknown, Reasons: []string{explain(err)}}
		p.Switches = listOf[api.Switch](nil, 0, false, err) // a second read would only delay the page
		p.Work = listOf[work.Item](nil, 0, false, err)
		return p, nil
	}
	p.Settings = &detailed.Groups[0].Detail.Settings
	p.Verification = detailed.Groups[0].Detail.Verification
	p.Switches = r.switches(g.Name, recentSwitches, g.Stamp, g.OpenSwitch)
	p.Work = r.runningWork(g.Name)
	p.Failover = r.readiness(&detailed.Groups[0], p.Findings)
	return p, nil
}

// readiness says "works" only if the leader has just found no obstacle, and nothing critical concerns the group.
func (r *request) readiness(g *api.Group, findings []api.Finding) Readiness {
	switch state := r.currentState(); {
	case !state.Live:
		return Readiness{Verdict: view.Unknown, Reasons: []string{"only a leading keeper can tell"}}
	case g.OpenSwitch != "": // the leader lists no obstacles meanwhile
		return Readiness{Verdict: view.Unknown, Reasons: []string{"switch " + g.OpenSwitch + " is under way"}}
	}
	refusals, settings := r.cfg.Source.Refusals(g), g.Detail.Settings
	var critical []string
	for _, f := range finding.Unannounced(findings) {
		if f.Severity == api.SeverityCritical && !slices.Contains(critical, f.Kind) {
			critical = append(critical, f.Kind)
		}
	}
	switch {
	case !settings.AutoFailover || !settings.EnableSwitch:
		return Readiness{Verdict: "off", Reasons: refusals}
	case len(refusals) > 0:
		return Readiness{Verdict: "refused", Reasons: refusals}
	case len(critical) > 0:
		for i, kind := range critical {
			critical[i] = "the critical finding `" + kind + "` is open"
		}
		return Readiness{Verdict: "doubtful", Reasons: critical}
	}
	return Readiness{Verdict: "works", Vetoes: g.Detail.Vetoes}
}
