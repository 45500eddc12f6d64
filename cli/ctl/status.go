package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// manyGroups is the number of host groups above which status lists no servers without --all.
const manyGroups = 20

// statusAnswer is the JSON of "zeroctl status".
type statusAnswer struct {
	Healthy  bool          `json:"healthy"`
	Trouble  []string      `json:"trouble"`  // the keepers' problems, then what zeroctl saw itself
	Findings []api.Finding `json:"findings"` // the same with types, and the notes; the most severe first
	Keepers  []member      `json:"keepers"`
	*api.ClusterViewAnswer
}

// statusOptions are the flags of "zeroctl status".
type statusOptions struct {
	group string
	all   bool
}

// statusCommand is "zeroctl status".
func (a *app) statusCommand() *cobra.Command {
	var o statusOptions
	cmd := a.consistencyFlag(&cobra.Command{
		Use: "status", Short: "Show the whole cluster and its problems", Args: cobra.NoArgs,
		Long: `Shows the findings first, each with its remedy, then keepers, host groups, proxies, nodes and
agents. The exit code is 5 for a critical finding or a warning, and if keepers answer but have
no leader. Notes leave it at 0. The exit code is 2 if no keeper answers.`,
		Example: "  zeroctl status\n  zeroctl status --group orders\n  zeroctl status --consistency stale    # also without a leader\n" +
			"  zeroctl status >/dev/null || page-somebody",
		RunE: func(cmd *cobra.Command, _ []string) error { return a.status(cmd.Context(), o) },
	})
	cmd.Flags().StringVar(&o.group, "group", "", "leave out the other host groups and their findings")
	cmd.Flags().BoolVar(&o.all, "all", false,
		fmt.Sprintf("print more than %d findings of a kind, and the servers of more than %d host groups", findingsPerKind, manyGroups))
	return cmd
}

func (a *app) status(ctx context.Context, o statusOptions) error {
	done := a.progress("asking the keepers")
	defer done()
	var cluster api.ClusterViewAnswer
	problem := a.ask(ctx, api.ClusterView, &cluster)
	members, err := a.askMembers(ctx, cluster.Members)
	if err != nil {
		return err
	}
	done()
	if problem != nil {
		return a.statusWithout(members, problem)
	}
	if o.group != "" {
		if err := narrow(&cluster, o.group); err != nil {
			return err
		}
	}
	own := troubles(members)
	s := statusAnswer{Keepers: members, ClusterViewAnswer: &cluster}
	s.Trouble = append(append([]string{}, cluster.Problems...), finding.Lines(own)...)
	theirs := slices.DeleteFunc(append([]api.Finding{}, findingsOf(&cluster)...), func(f api.Finding) bool { // both may miss one keeper
		return slices.ContainsFunc(own, func(o api.Finding) bool { return o.Kind == f.Kind && o.Subject == f.Subject })
	})
	s.Findings = append(theirs, own...)
	finding.Sort(s.Findings)
	urgent := len(finding.Problems(s.Findings))
	s.Healthy = urgent == 0
	v := view{JSON: s, Text: func(t *text) { statusText(t, &s, o.all) }}
	if !s.Healthy {
		v.Err = unhealthy("%s", count(urgent, "thing needs a look", "things need a look"))
	}
	return a.answer(v)
}

// narrow removes the other host groups from a view, with their agents and findings.
func narrow(cluster *api.ClusterViewAnswer, name string) error {
	cluster.Groups = slices.DeleteFunc(cluster.Groups, func(g api.Group) bool { return g.Name != name })
	if len(cluster.Groups) == 0 {
		return api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", name)
	}
	cluster.Agents = slices.DeleteFunc(cluster.Agents, func(a api.Agent) bool {
		return !slices.ContainsFunc(cluster.Groups[0].Datasources, func(d api.GroupMember) bool { return d.Address == a.Address })
	})
	if len(cluster.Findings) > 0 { // an older keeper's lines name no group, so they all stay
		cluster.Findings = slices.DeleteFunc(cluster.Findings, func(f api.Finding) bool { return f.Group != "" && f.Group != name })
		cluster.Problems = finding.Lines(cluster.Findings)
	}
	return nil
}

// statusWithout shows each keeper's own status when there is no cluster view. Keepers that answer without a leader
// are unhealthy, not unreachable.
func (a *app) statusWithout(members []member, problem error) error {
	kind, reachable := finding.StatusUnknown, 0
	for _, m := range members {
		if m.Reachable {
			reachable++
		}
	}
	if exit := exitOf(problem); reachable > 0 && (exit == ExitUnreachable || errors.Is(problem, api.ErrDeadline) || errors.Is(problem, context.DeadlineExceeded)) {
		kind = finding.NoLeader
		problem = &exitError{code: ExitUnhealthy, api: codeOf(problem), err: fmt.Errorf("%d of %d keepers answer, but the cluster does not: %w", reachable, len(members), problem)}
	}
	if errors.Is(problem, &api.Error{Code: api.ForeignCluster}) {
		kind = finding.KeepersSplit
		problem = &exitError{code: ExitUnhealthy, api: api.ForeignCluster, err: problem}
	}
	// Without a view nobody is known to be a member, so only the keepers' own words count.
	var asked []member
	for _, m := range members {
		m.Known = true
		asked = append(asked, m)
	}
	own := troubles(asked)
	s := statusAnswer{
		Keepers: members, Trouble: append([]string{problem.Error()}, finding.Lines(own)...),
		Findings: append([]api.Finding{kind.About(finding.Cluster, "%s", problem)}, own...),
	}
	return a.answer(view{JSON: s, Err: problem, Text: func(t *text) {
		memberTable(t, members)
		findingsText(t, s.Findings, true)
	}})
}

// statusText shows the cluster, findings first.
func statusText(t *text, s *statusAnswer, all bool) {
	reachable, voters := 0, 0
	for _, m := range s.Keepers {
		if m.Known && m.Reachable {
			reachable++
		}
		if m.Known && m.Voter {
			voters++
		}
	}
	t.Fields("cluster", fmt.Sprintf("%s (epoch %d)", s.ClusterID, s.Epoch),
		"leader", fmt.Sprintf("%s (%s)", cmp.Or(s.Leader.Name, "-"), s.Leader.Address),
		"keepers", fmt.Sprintf("%d of %d reachable, %s", reachable, len(s.Members), count(voters, "voter", "voters")),
		"level", levelText(s.ClusterViewAnswer))
	if s.Brake != nil {
		t.Marked(bad, "THE BRAKE IS ON  %s", holdText(s.Brake))
	}
	if s.Healthy {
		t.Marked(good, "healthy  nothing needs a look")
	}
	findingsText(t, s.Findings, all)
	servers := all || len(s.Groups) <= manyGroups
	t.Title("KEEPERS")
	memberTable(t, s.Keepers)
	if len(s.Groups) > 0 {
		t.Title("HOST GROUPS")
		groupTable(t, s.Groups)
	}
	if !servers {
		t.Line("--group NAME and --all show the servers and agents.")
	} else if len(s.Groups) > 0 {
		t.Title("DATASOURCES")
		datasourceTable(t, s.Groups)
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
	if servers && len(s.Agents) > 0 {
		t.Title("AGENTS")
		agentTable(t, s.Agents)
	}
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

// count is a number with its noun.
func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
