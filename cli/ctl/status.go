package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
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

	problem error // gives the exit code
}

// statusOptions are the flags of "zeroctl status".
type statusOptions struct {
	group      string
	all, watch bool
}

// statusCommand is "zeroctl status".
func (a *app) statusCommand() *cobra.Command {
	var o statusOptions
	cmd := a.consistencyFlag(&cobra.Command{
		Use: "status", Short: "Show the whole cluster and its problems", Args: cobra.NoArgs,
		Long: `Shows the verdict and the findings, each with its remedy, then host groups, servers, proxies,
nodes and keepers. The exit code is 5 for a critical finding or a warning, and if keepers answer
but have no leader. Notes leave it at 0. The exit code is 2 if no keeper answers.

--watch asks every second until it is interrupted, and then exits with 0. It redraws a terminal.
A pipe gets the status whenever a finding, a role or a member changes; with -o json, as one line.`,
		Example: "  zeroctl status\n  zeroctl status orders --watch\n  zeroctl status --consistency stale    # also without a leader\n" +
			"  zeroctl status >/dev/null || page-somebody",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.watch {
				return a.watchStatus(cmd.Context(), o)
			}
			return a.status(cmd.Context(), o)
		},
	})
	cmd.Flags().StringVar(&o.group, "group", "", "only this host group and its findings")
	cmd.Flags().BoolVar(&o.all, "all", false,
		fmt.Sprintf("print more than %d findings of a kind, and the servers of more than %d host groups", findingsPerKind, manyGroups))
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "keep the status current until interrupted")
	a.complete(cmd, "group", a.groupNames)
	return cmd
}

func (a *app) status(ctx context.Context, o statusOptions) error {
	s, err := a.readStatus(ctx, o.group)
	if err != nil {
		return err
	}
	return a.answer(output{JSON: s, Err: s.problem, Text: func(t *text) {
		statusHead(t, s, o.all)
		statusTables(t, s, o.all)
	}})
}

// readStatus asks the keepers about the fleet, or about one host group. Keepers that do not answer are a status too.
func (a *app) readStatus(ctx context.Context, group string) (*statusAnswer, error) {
	defer a.progress("asking the keepers")()
	var cluster api.ClusterViewAnswer
	problem := a.ask(ctx, api.ClusterView, &cluster)
	members, err := a.reader().askMembers(ctx, cluster.Members)
	if err != nil {
		return nil, err
	}
	if problem != nil {
		return statusWithout(members, problem, a.reader().unreachableLeader(ctx, members)), nil
	}
	if group != "" {
		if err := narrow(&cluster, group); err != nil {
			return nil, err
		}
	}
	s := &statusAnswer{Keepers: members, ClusterViewAnswer: &cluster, Findings: fleetFindings(&cluster, members)}
	for i, g := range cluster.Groups {
		cluster.Groups[i].Protections = view.Protections(g, cluster.Members, s.Findings)
	}
	s.Trouble = append(append([]string{}, cluster.Problems...), finding.Lines(keeperFindings(members))...)
	if s.Healthy = view.Verdict(s.Findings) == view.Healthy; !s.Healthy {
		critical, warnings := view.Tally(s.Findings)
		s.problem = unhealthy("%s", view.Count(critical+warnings, "thing needs a look", "things need a look"))
	}
	return s, nil
}

// narrow removes the other host groups from a view, with their agents and findings.
func narrow(cluster *api.ClusterViewAnswer, name string) error {
	cluster.Groups = slices.DeleteFunc(cluster.Groups, func(g api.Group) bool { return g.Name != name })
	if len(cluster.Groups) == 0 {
		return noSuchGroup(name)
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

// statusWithout has each keeper's own status when there is no cluster view. Keepers that answer without a leader
// are unhealthy, not unreachable. noRoute is the result of unreachableLeader.
func statusWithout(members []member, problem, noRoute error) *statusAnswer {
	kind, reachable := finding.StatusUnknown, 0
	for _, m := range members {
		if m.Reachable {
			reachable++
		}
	}
	if exit := exitOf(problem); reachable > 0 && (exit == ExitUnreachable || errors.Is(problem, api.ErrDeadline) || errors.Is(problem, context.DeadlineExceeded)) {
		kind = finding.NoLeader
		problem = &exitError{code: ExitUnhealthy, api: codeOf(problem), err: fmt.Errorf("%d of %d keepers answer, but the cluster does not: %w", reachable, len(members), problem)}
		if noRoute != nil && codeOf(problem) != api.NoLeader {
			kind, problem = finding.LeaderUnreachable, &exitError{code: ExitUnhealthy, api: api.NotLeader, err: noRoute}
		}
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
	own, first := keeperFindings(asked), kind.About(finding.Cluster, "%s", problem)
	if slices.ContainsFunc(members, func(m member) bool { return m.refusal != nil && codeOf(m.refusal) == api.Revoked }) {
		first = first.Advise("A keeper knows this identity as revoked, so ask from another host. If this host was replaced, run `zeroctl leave --local`.")
	}
	return &statusAnswer{
		Keepers: members, problem: problem, Trouble: append([]string{problem.Error()}, finding.Lines(own)...),
		Findings: append([]api.Finding{first}, own...),
	}
}
