package status

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/groups"
	"github.com/zerokeeper/zero/cli/ctl/internal/keepers"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/ctl/internal/tunnels"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// statusHead shows the verdict and the findings.
func statusHead(t *text.Writer, s *statusAnswer, all bool) {
	critical, warnings := tally(s.Findings)
	switch look := view.Count(critical+warnings, "thing needs a look", "things need a look"); {
	case s.Healthy:
		t.Marked(text.Good, "healthy  nothing needs a look")
	case s.ClusterViewAnswer == nil:
		t.Marked(text.Bad, "UNKNOWN  the keepers give no view of the fleet")
	case s.Verdict == view.Announced:
		t.Marked(text.Plain, "ANNOUNCED  work is under way, and needs nobody")
	case s.Verdict == view.Critical:
		t.Marked(text.Bad, "CRITICAL  %s, %d critical", look, critical)
	default:
		t.Marked(text.Bad, "WARNING  %s", look)
	}
	if s.ClusterViewAnswer != nil && s.Brake != nil {
		t.Marked(text.Bad, "AUTOMATIC FAILOVER IS PAUSED  %s", describe.Hold(s.Brake))
	}
	findingsText(t, s.Findings, all || s.ClusterViewAnswer == nil)
}

// statusTables shows the fleet, the databases first.
func statusTables(t *text.Writer, s *statusAnswer, all bool) {
	if s.ClusterViewAnswer == nil {
		t.Title("KEEPERS")
		keepers.Table(t, s.Keepers)
		return
	}
	s.runningWork.show(t)
	if len(s.Groups) > 0 {
		t.Title("HOST GROUPS")
		groupSummary(t, s.Groups, s.Agents)
		protectionLines(t, s.Groups)
	}
	if !all && len(s.Groups) > manyGroups {
		t.Line(`"zeroctl status GROUP" and --all show the servers.`)
	} else if len(s.Groups)+len(s.Agents) > 0 {
		t.Title("SERVERS")
		serverTable(t, s.ClusterViewAnswer)
		groups.DifferenceTable(t, s.Groups)
	}
	diskTable(t, s.ClusterViewAnswer, all)
	if len(s.Proxies) > 0 {
		t.Title("PROXIES")
		proxies.Table(t, s.Proxies)
		for _, line := range view.ServiceAddresses(s.Groups, s.Proxies) {
			t.Line("%s", line)
		}
	}
	localProxyLines(t, s.LocalProxies, all)
	if len(s.Nodes) > 0 {
		t.Title("NODES")
		tunnels.NodeTable(t, s.Nodes, false)
	}
	reachable, voters := 0, 0
	for _, m := range s.Keepers {
		if m.Known && m.Reachable {
			reachable++
		}
		if m.Known && m.Voter {
			voters++
		}
	}
	t.Title("KEEPERS")
	keepers.Table(t, s.Keepers)
	t.Line("")
	t.Fields("cluster", fmt.Sprintf("%s (epoch %d)", s.ClusterID, s.Epoch),
		"leader", fmt.Sprintf("%s (%s)", cmp.Or(s.Leader.Name, "-"), s.Leader.Address),
		"keepers", fmt.Sprintf("%d of %d reachable, %s", reachable, len(s.Members), view.Count(voters, "voter", "voters")),
		"level", levelText(s.ClusterViewAnswer))
}

// protectionLines shows the groups' sites, what they have and lack, and which single loss would stop their writes. Groups that
// are alike share a line.
func protectionLines(t *text.Writer, groups []api.Group) {
	var lines []string
	names := map[string][]string{}
	for _, g := range groups {
		for _, line := range append([]string{view.SiteLine(g.Site), view.ProtectionLine(g.Protections)}, view.LossLines(g.SingleLosses, g.Site)...) {
			if line != "" && names[line] == nil {
				lines = append(lines, line)
			}
			names[line] = append(names[line], g.Name)
		}
	}
	for _, line := range lines {
		t.Line("%s: %s", strings.Join(names[line], ", "), line)
	}
}

// groupSummary shows groups, a line each, with the name of the primary.
func groupSummary(t *text.Writer, groups []api.Group, agents []api.Agent) {
	agentOf := lookup.AgentsByAddress(agents)
	t.Table([]string{"NAME", "CLUSTER", "PRIMARY", "LAG", "ARCHIVE", "OPEN SWITCH", "LAST SWITCH"}, lists.Map(groups, func(g api.Group) []any {
		return []any{g.Name, g.Cluster, cmp.Or(agentOf[g.Primary].ID, g.Primary), describe.Behind(g.LagMS), describe.Behind(g.ArchiveAgeMS), g.OpenSwitch, g.LastSwitch}
	}))
}

// serverTable shows each server once, with what its agent reports. Servers outside every host group come last.
func serverTable(t *text.Writer, cluster *api.ClusterViewAnswer) {
	var rows [][]any
	agentOf, listed := lookup.AgentsByAddress(cluster.Agents), map[string]bool{}
	silent := map[string]bool{} // an agent counts as up for some time after its last heartbeat
	for _, f := range cluster.Findings {
		if f.Kind == string(finding.AgentSilent) {
			silent[f.Subject] = true
		}
	}
	for _, g := range cluster.Groups {
		for _, d := range g.Datasources {
			agent := agentOf[d.Address]
			listed[d.Address] = true
			heard := describe.Agent(d.Agent)
			if d.Agent == api.StatusUp && silent[d.Address] {
				heard = text.Cell{Text: "silent", Style: text.Bad}
			}
			rows = append(rows, []any{
				g.Name, d.Index, agent.ID, d.Address, describe.Role(d, d.Index == g.Writable), describe.ServerStatus(&agent), describe.Access(d.Role, d.ReadOnly),
				describe.Lag(d), describe.Replica(d), heard, text.Cell{Text: printer.PlainWords(d.Alarm), Style: text.Bad},
			})
		}
	}
	for _, g := range cluster.Agents {
		if !listed[g.Address] && g.Status != api.StatusLost { // nobody expects a removed server back
			rows = append(rows, []any{
				"", "", g.ID, g.Address, g.Role, describe.ServerStatus(&g), describe.Access(g.Role, g.ReadOnly), describe.Behind(g.LagMS), "", describe.Agent(g.Status), text.Cell{Text: printer.PlainWords(g.Alarm), Style: text.Bad},
			})
		}
	}
	t.Table([]string{"GROUP", "INDEX", "NAME", "ADDRESS", "ROLE", "STATE", "ACCESS", "LAG", "SEMI-SYNC", "AGENT", "ALARM"}, rows)
}

// levelText names the keepers that hold the feature level back, if any.
func levelText(c *api.ClusterViewAnswer) string {
	var newest uint32
	for _, m := range c.Members {
		newest = max(newest, m.FeatureLevel)
	}
	var older []string
	for _, m := range c.Members {
		if m.FeatureLevel < newest {
			older = append(older, fmt.Sprintf("%s (%s)", cmp.Or(m.Name, m.Address), cmp.Or(m.Version, "-")))
		}
	}
	if len(older) == 0 {
		return ""
	}
	return fmt.Sprintf("%d in use; %d needs an upgrade of %s", c.FeatureLevel, newest, strings.Join(older, ", "))
}
