package ctl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// statusHead shows the verdict and the findings.
func statusHead(t *text, s *statusAnswer, all bool) {
	critical, warnings := view.Tally(s.Findings)
	switch look := view.Count(critical+warnings, "thing needs a look", "things need a look"); {
	case s.Healthy:
		t.Marked(good, "healthy  nothing needs a look")
	case s.ClusterViewAnswer == nil:
		t.Marked(bad, "UNKNOWN  the keepers give no view of the fleet")
	case view.Verdict(s.Findings) == view.Critical:
		t.Marked(bad, "CRITICAL  %s, %d critical", look, critical)
	default:
		t.Marked(bad, "WARNING  %s", look)
	}
	if s.ClusterViewAnswer != nil && s.Brake != nil {
		t.Marked(bad, "AUTOMATIC FAILOVER IS PAUSED  %s", holdText(s.Brake))
	}
	findingsText(t, s.Findings, all || s.ClusterViewAnswer == nil)
}

// statusTables shows the fleet, the databases first.
func statusTables(t *text, s *statusAnswer, all bool) {
	if s.ClusterViewAnswer == nil {
		t.Title("KEEPERS")
		memberTable(t, s.Keepers)
		return
	}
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
		differenceTable(t, s.Groups)
	}
	if len(s.Proxies) > 0 {
		t.Title("PROXIES")
		proxyTable(t, s.Proxies)
	}
	if len(s.Nodes) > 0 {
		t.Title("NODES")
		nodeTable(t, s.Nodes, false)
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
	memberTable(t, s.Keepers)
	t.Line("")
	t.Fields("cluster", fmt.Sprintf("%s (epoch %d)", s.ClusterID, s.Epoch),
		"leader", fmt.Sprintf("%s (%s)", cmp.Or(s.Leader.Name, "-"), s.Leader.Address),
		"keepers", fmt.Sprintf("%d of %d reachable, %s", reachable, len(s.Members), view.Count(voters, "voter", "voters")),
		"level", levelText(s.ClusterViewAnswer))
}

// protectionLines shows what the groups have and lack. Groups that are alike share a line.
func protectionLines(t *text, groups []api.Group) {
	names := map[string][]string{}
	for _, g := range groups {
		line := view.ProtectionLine(g.Protections)
		names[line] = append(names[line], g.Name)
	}
	for _, g := range groups {
		if line := view.ProtectionLine(g.Protections); line != "" && names[line][0] == g.Name {
			t.Line("%s: %s", strings.Join(names[line], ", "), line)
		}
	}
}

// groupSummary shows groups, a line each, with the name of the primary.
func groupSummary(t *text, groups []api.Group, agents []api.Agent) {
	agentOf := agentsByAddress(agents)
	t.Table([]string{"NAME", "CLUSTER", "PRIMARY", "LAG", "ARCHIVE", "OPEN SWITCH", "LAST SWITCH"}, each(groups, func(g api.Group) []any {
		return []any{g.Name, g.Cluster, cmp.Or(agentOf[g.Primary].ID, g.Primary), behindText(g.LagMS), behindText(g.ArchiveAgeMS), g.OpenSwitch, g.LastSwitch}
	}))
}

// serverTable shows each server once, with what its agent reports. Servers outside every host group come last.
func serverTable(t *text, cluster *api.ClusterViewAnswer) {
	var rows [][]any
	agentOf, listed := agentsByAddress(cluster.Agents), map[string]bool{}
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
			heard := agentCell(d.Agent)
			if d.Agent == api.StatusUp && silent[d.Address] {
				heard = cell{"silent", bad}
			}
			rows = append(rows, []any{
				g.Name, d.Index, agent.ID, d.Address, roleCell(d, d.Index == g.Writable), mysqlCell(&agent), accessText(d.Role, d.ReadOnly),
				lagText(d), replicaCell(d), heard, cell{plainWords(d.Alarm), bad},
			})
		}
	}
	for _, g := range cluster.Agents {
		if !listed[g.Address] {
			rows = append(rows, []any{
				"", "", g.ID, g.Address, g.Role, mysqlCell(&g), accessText(g.Role, g.ReadOnly), behindText(g.LagMS), "", agentCell(g.Status), cell{plainWords(g.Alarm), bad},
			})
		}
	}
	t.Table([]string{"GROUP", "INDEX", "NAME", "ADDRESS", "ROLE", "STATE", "ACCESS", "LAG", "RECORDED", "AGENT", "ALARM"}, rows)
}

// The roles that agents report.
const (
	rolePrimary = "primary"
	roleReplica = "replica"
)

// roleCell is a server's role. It says so if the agent's last report contradicts the keepers.
func roleCell(d api.GroupMember, primary bool) cell {
	switch {
	case primary && d.Role == roleReplica:
		return cell{"primary, but reports replica", bad}
	case primary:
		return cell{rolePrimary, plain}
	case d.Role == rolePrimary:
		return cell{"former primary", bad}
	}
	return cell{d.Role, plain}
}

// accessText says whether a server takes writes. It is empty until an agent has reported a role.
func accessText(role string, readOnly bool) string {
	switch {
	case role == "":
		return ""
	case readOnly:
		return "read-only"
	}
	return "read-write"
}

func agentCell(status string) cell {
	if status == api.StatusLost {
		return cell{status, bad}
	}
	return cell{status, plain}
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
