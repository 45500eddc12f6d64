package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// groupCommand is "zeroctl group".
func (a *app) groupCommand() *cobra.Command {
	return group("group", "Host groups: a primary and its replicas", a.groupListCommand(), a.groupShowCommand(), a.groupMaintenanceCommand(), a.groupImportCommand(), a.groupThawCommand(), a.dropReplicaCommand(), a.groupReopenCommand(),
		a.groupRestartCommand(), a.handsOffCommand(), a.relaxZonesCommand(), a.groupReadsCommand(), groupVerifyCommand(a))
}

func (a *app) groupListCommand() *cobra.Command {
	return a.consistencyFlag(&cobra.Command{
		Use: "list", Short: "List the host groups", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			groups, err := a.groups(cmd.Context(), "")
			if err != nil {
				return err
			}
			return a.answer(output{JSON: map[string]any{"groups": groups}, Text: func(t *text) { groupTable(t, groups) }})
		},
	})
}

func (a *app) groupShowCommand() *cobra.Command {
	cmd := a.consistencyFlag(&cobra.Command{
		Use: "show GROUP", Short: "Show a host group and its servers", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			groups, err := a.groups(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if len(groups) == 0 {
				return api.Errorf(api.KeyMissing, "there is no host group %q; \"zeroctl group list\" shows all", args[0])
			}
			return a.answer(output{JSON: map[string]any{"groups": groups}, Text: func(t *text) { groupText(t, groups) }})
		},
	})
	a.completeArg(cmd, a.groupNames)
	return cmd
}

// groups lists the host groups, or those of one name.
func (a *app) groups(ctx context.Context, name string) ([]api.Group, error) {
	return pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Group, string, error) {
		var list api.GroupListAnswer
		err := a.read(ctx, api.GroupList, api.GroupListRequest{Name: name, Page: page}, &list)
		return list.Groups, list.Next, err
	})
}

// groupNames lists candidates for shell completion.
func (a *app) groupNames(ctx context.Context) ([]string, error) {
	groups, err := a.groups(ctx, "")
	out := make([]string, len(groups))
	for i, g := range groups {
		out[i] = g.Name + "\t" + g.Primary
	}
	return out, err
}

// groupTable shows groups, a line each.
func groupTable(t *text, groups []api.Group) {
	rows := make([][]any, 0, len(groups))
	for _, g := range groups {
		rows = append(rows, []any{
			g.Name, g.Cluster, g.Writable, g.Primary, len(g.Datasources), g.Stamp.Generation,
			behindText(g.LagMS), behindText(g.ArchiveAgeMS), g.OpenSwitch, g.LastSwitch,
		})
	}
	t.Table([]string{"NAME", "CLUSTER", "INDEX", "PRIMARY", "DATASOURCES", "GENERATION", "LAG", "ARCHIVE", "OPEN SWITCH", "LAST SWITCH"}, rows)
}

// groupText shows groups with everything that is known.
func groupText(t *text, groups []api.Group) {
	for i, g := range groups {
		if i > 0 {
			t.Line("")
		}
		t.Fields("group", g.Name, "cluster", g.Cluster, "flavor", g.Flavor,
			"writable", fmt.Sprintf("%d, %s", g.Writable, g.Primary),
			"stamp", fmt.Sprintf("%s (epoch.generation.step), last committed generation %d", g.Stamp, g.Committed),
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
func datasourceTable(t *text, g api.Group) {
	var agentOf map[string]api.Agent
	if g.Detail != nil {
		agentOf = agentsByAddress(g.Detail.Agents)
	}
	head := []string{"GROUP", "INDEX", "NAME", "ADDRESS", "ROLE", "ACCESS", "LAG", "RECORDED", "AGENT", "SERVER ID", "ALARM"}
	t.Table(head, each(g.Datasources, func(d api.GroupMember) []any {
		return []any{
			g.Name, d.Index, agentOf[d.Address].ID, d.Address, roleCell(d, d.Index == g.Writable), accessText(d.Role, d.ReadOnly),
			lagText(d), replicaCell(d), agentCell(d.Agent), d.ServerID, cell{plainWords(d.Alarm), bad},
		}
	}))
}

// differenceTable shows the client-visible differences between each datasource and its primary.
func differenceTable(t *text, groups []api.Group) {
	var rows [][]any
	for _, g := range groups {
		for _, d := range g.Datasources {
			for _, one := range d.Differences {
				refuses := cell{"", plain}
				if one.Refuses {
					refuses = cell{"refused", bad}
				}
				rows = append(rows, []any{g.Name, d.Address, one.Name, one.Primary, one.Candidate, refuses, one.Effect})
			}
		}
	}
	if len(rows) > 0 {
		t.Title("DIFFERENT FOR CLIENTS")
		t.Table([]string{"GROUP", "ADDRESS", "WHAT", "PRIMARY", "HERE", "PLANNED SWITCH", "EFFECT"}, rows)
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
