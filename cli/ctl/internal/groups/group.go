package groups

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/importer"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl group".
func Command(a *app.App, discover importer.Discover) *cobra.Command {
	return command.Parent("group", "Host groups: a primary and its replicas", listCommand(a), showCommand(a), maintenanceCommand(a), importer.Command(a, discover), thawCommand(a), dropReplicaCommand(a), reopenCommand(a),
		restartCommand(a), handsOffCommand(a), relaxZonesCommand(a), writeAloneCommand(a), readsCommand(a), verifyCommand(a))
}

func listCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the host groups", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			groups, err := lookup.Groups(cmd.Context(), a, "")
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"groups": groups}, Text: func(t *text.Writer) { groupTable(t, groups) }})
		},
	})
}

func showCommand(a *app.App) *cobra.Command {
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "show GROUP", Short: "Show a host group and its servers", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			groups, err := lookup.Groups(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			if len(groups) == 0 {
				return api.Errorf(api.KeyMissing, "there is no host group %q; \"zeroctl group list\" shows all", args[0])
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"groups": groups}, Text: func(t *text.Writer) { groupText(t, groups) }})
		},
	})
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// groupTable shows groups, a line each.
func groupTable(t *text.Writer, groups []api.Group) {
	rows := make([][]any, 0, len(groups))
	for _, g := range groups {
		rows = append(rows, []any{
			g.Name, g.Cluster, g.Writable, g.Primary, len(g.Datasources), g.Stamp.Generation,
			describe.Behind(g.LagMS), describe.Behind(g.ArchiveAgeMS), g.OpenSwitch, g.LastSwitch,
		})
	}
	t.Table([]string{"NAME", "CLUSTER", "INDEX", "PRIMARY", "SERVERS", "GENERATION", "LAG", "ARCHIVE", "OPEN SWITCH", "LAST SWITCH"}, rows)
}

// groupText shows groups with everything that is known.
func groupText(t *text.Writer, groups []api.Group) {
	for i, g := range groups {
		if i > 0 {
			t.Line("")
		}
		primary := "writable"
		if !view.Writes(g) {
			primary = "primary"
		}
		t.Fields("group", g.Name, "cluster", g.Cluster, "flavor", g.Flavor, "site", view.SiteLine(g.Site),
			primary, fmt.Sprintf("%d, %s", g.Writable, g.Primary),
			"fencing token", fmt.Sprintf("%s (epoch.generation.step), last committed generation %d", g.Stamp, g.Committed),
			"open switch", g.OpenSwitch, "last switch", g.LastSwitch, "policy", g.Policy, "failsafe", failsafeText(g), "hung after", hungAfter(g))
		frozenText(t, g)
		recordText(t, g)
		t.Line("")
		datasourceTable(t, g)
		groupDetailText(t, &groups[i])
	}
}

// hungAfter is how long a group's primary may hang.
func hungAfter(g api.Group) string {
	if g.HungAfterMS == 0 {
		return "never (hung_after: 0)"
	}
	return (time.Duration(g.HungAfterMS) * time.Millisecond).String()
}

// datasourceTable shows the datasources of a group.
func datasourceTable(t *text.Writer, g api.Group) {
	var agentOf map[string]api.Agent
	if g.Detail != nil {
		agentOf = lookup.AgentsByAddress(g.Detail.Agents)
	}
	head := []string{"GROUP", "INDEX", "NAME", "ADDRESS", "ROLE", "ACCESS", "LAG", "SEMI-SYNC", "AGENT", "SERVER ID", "ALARM"}
	t.Table(head, lists.Map(g.Datasources, func(d api.GroupMember) []any {
		return []any{
			g.Name, d.Index, agentOf[d.Address].ID, d.Address, describe.Role(d, d.Index == g.Writable), describe.Access(d.Role, d.ReadOnly),
			describe.Lag(d), describe.Replica(d), describe.Agent(d.Agent), d.ServerID, text.Cell{Text: printer.PlainWords(d.Alarm), Style: text.Bad},
		}
	}))
}

// DifferenceTable shows the client-visible differences between each datasource and its primary.
func DifferenceTable(t *text.Writer, groups []api.Group) {
	var rows [][]any
	for _, g := range groups {
		for _, d := range g.Datasources {
			for _, one := range d.Differences {
				refuses := text.Cell{Text: "", Style: text.Plain}
				if one.Refuses {
					refuses = text.Cell{Text: "refused", Style: text.Bad}
				}
				rows = append(rows, []any{g.Name, d.Address, one.Name, one.Primary, one.Candidate, refuses, one.Effect})
			}
		}
	}
	if len(rows) > 0 {
		t.Title("DIFFERENT FOR CLIENTS")
		t.Table([]string{"GROUP", "SERVER", "WHAT", "PRIMARY", "HERE", "PLANNED SWITCH", "EFFECT"}, rows)
	}
}

// failsafeText says whether failsafe can work for a group. It is empty if failsafe is off.
func failsafeText(g api.Group) string {
	if !g.Failsafe {
		return ""
	}
	listen := 0
	for _, d := range g.Datasources {
		if d.Listen != "" {
			listen++
		}
	}
	if listen < len(g.Datasources) {
		return fmt.Sprintf("on, but only %d of %d agents listen: all have to", listen, len(g.Datasources))
	}
	return "on"
}
