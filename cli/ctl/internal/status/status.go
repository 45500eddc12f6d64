package status

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/naming"
)

// manyGroups is the number of host groups above which status lists no servers without --all.
const manyGroups = 20

// statusAnswer is the JSON of "zeroctl status".
type statusAnswer struct {
	Healthy  bool                `json:"healthy"`
	Verdict  string              `json:"verdict"`  // healthy, announced, warning, critical or unknown
	Trouble  []string            `json:"trouble"`  // the keepers' problems, then what zeroctl saw itself
	Findings []api.Finding       `json:"findings"` // the same with types, and the notes; the most severe first
	Keepers  []connection.Member `json:"keepers"`
	*api.ClusterViewAnswer
	runningWork

	problem error // gives the exit code
}

// Options are the flags of "zeroctl status".
type Options struct {
	group      string
	All, watch bool

	allowAnnounced bool
}

// Command is "zeroctl status".
func Command(a *app.App) *cobra.Command {
	var o Options
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "status", Short: "Show the whole cluster and its problems", Args: cobra.NoArgs,
		Long: `Shows the verdict and the findings, each with its remedy, then host groups, servers, proxies,
nodes and keepers. The exit code is 5 for a critical finding or a warning, and if keepers answer
but have no leader. Notes leave it at 0. The exit code is 2 if no keeper answers.

During announced work, such as a clean reboot, the exit code is 5 too, so that a script waits
before it takes the next host. Give a check that pages somebody --allow-announced.

--watch asks every second until it is interrupted, and then exits with 0. It redraws a terminal.
A pipe gets the status whenever a finding, a role or a member changes; with -o json, as one line.`,
		Example: "  zeroctl status\n  zeroctl status orders --watch\n  zeroctl status --consistency stale    # also without a leader\n" +
			"  zeroctl status --allow-announced >/dev/null || page-somebody",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if address := localProxy(a); address != "" {
				return showLocal(cmd.Context(), a, address, o.watch)
			}
			if o.watch {
				return watchStatus(cmd.Context(), a, o)
			}
			return Show(cmd.Context(), a, o)
		},
	})
	cmd.Flags().StringVar(&o.group, "group", "", "only this host group and its findings")
	cmd.Flags().BoolVar(&o.All, "all", false,
		fmt.Sprintf("print every remedy, more than %d findings of a kind, and the servers of more than %d host groups", findingsPerKind, manyGroups))
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "keep the status current until interrupted")
	cmd.Flags().BoolVar(&o.allowAnnounced, "allow-announced", false, "exit with 0 during announced work, if nothing else needs a look")
	complete.Flag(a, cmd, "group", lookup.GroupNames)
	return cmd
}

// Show prints the status once. It returns an error if the fleet is not healthy.
func Show(ctx context.Context, a *app.App, o Options) error {
	s, err := readStatus(ctx, a, o.group)
	if err != nil {
		return err
	}
	if o.allowAnnounced && s.Verdict == view.Announced {
		s.problem = nil
	}
	return a.Printer.Answer(printer.Output{JSON: s, Err: s.problem, Text: func(t *text.Writer) {
		statusHead(t, s, o.All)
		statusTables(t, s, o.All)
	}})
}

// readStatus asks the keepers about the fleet, or about one host group. Keepers that do not answer are a status too.
func readStatus(ctx context.Context, a *app.App, group string) (*statusAnswer, error) {
	defer a.Printer.Progress("asking the keepers")()
	var cluster api.ClusterViewAnswer
	problem := a.Conn.ReadOrFailFast(ctx, api.ClusterView, &cluster)
	a.Printer.KnowNames(naming.New(cluster.Agents, cluster.Groups))
	members, err := a.Conn.Reader().AskMembers(ctx, cluster.Members)
	if err != nil {
		return nil, err
	}
	if problem != nil {
		return WithoutLeader(members, problem, a.Conn.Reader().UnreachableLeader(ctx, members)), nil
	}
	if group != "" {
		if err := narrow(&cluster, group); err != nil {
			return nil, err
		}
	}
	s := &statusAnswer{Keepers: members, ClusterViewAnswer: &cluster, Findings: FleetFindings(&cluster, members)}
	s.runningWork = readWork(ctx, a, group)
	for i, g := range cluster.Groups {
		cluster.Groups[i].Protections = view.Protections(g, cluster.Members, s.Findings)
		cluster.Groups[i].SingleLosses = view.SingleLosses(g, &cluster, s.Findings)
	}
	s.Trouble = append(append([]string{}, cluster.Problems...), finding.Lines(adopt(keeperFindings(members), cluster.Findings, members))...)
	s.Verdict = view.Verdict(s.Findings)
	switch s.Verdict {
	case view.Healthy:
		s.Healthy = true
	case view.Announced:
		s.problem = exit.Unhealthyf("announced work is under way")
	default:
		critical, warnings := tally(s.Findings)
		s.problem = exit.Unhealthyf("%s", view.Count(critical+warnings, "thing needs a look", "things need a look"))
	}
	return s, nil
}

// narrow removes the other host groups from a view, with their agents and findings.
func narrow(cluster *api.ClusterViewAnswer, name string) error {
	cluster.Groups = slices.DeleteFunc(cluster.Groups, func(g api.Group) bool { return g.Name != name })
	if len(cluster.Groups) == 0 {
		return lookup.NoSuchGroup(name)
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

// WithoutLeader has each keeper's own status when there is no cluster view. Keepers that answer without a leader
// are unhealthy, not unreachable. noRoute is the result of Reader.UnreachableLeader.
func WithoutLeader(members []connection.Member, problem, noRoute error) *statusAnswer {
	kind, reachable := finding.StatusUnknown, 0
	for _, m := range members {
		if m.Reachable {
			reachable++
		}
	}
	if code := exit.Of(problem); reachable > 0 && (code == exit.Unreachable || errors.Is(problem, api.ErrDeadline) || errors.Is(problem, context.DeadlineExceeded)) {
		kind = finding.NoLeader
		problem = &exit.Error{Code: exit.Unhealthy, API: exit.APICode(problem), Err: fmt.Errorf("%d of %d keepers answer, but the cluster does not: %w", reachable, len(members), problem)}
		if noRoute != nil && exit.APICode(problem) != api.NoLeader {
			kind, problem = finding.LeaderUnreachable, &exit.Error{Code: exit.Unhealthy, API: api.NotLeader, Err: noRoute}
		}
	}
	if errors.Is(problem, &api.Error{Code: api.ForeignCluster}) {
		kind = finding.KeepersSplit
		problem = &exit.Error{Code: exit.Unhealthy, API: api.ForeignCluster, Err: problem}
	}
	// Without a view nobody is known to be a member, so only the keepers' own words count.
	var asked []connection.Member
	for _, m := range members {
		m.Known = true
		asked = append(asked, m)
	}
	own, first := keeperFindings(asked), kind.About(finding.Cluster, "%s", problem)
	if slices.ContainsFunc(members, func(m connection.Member) bool { return m.Refusal() != nil && exit.APICode(m.Refusal()) == api.Revoked }) {
		first = first.Advise("A keeper knows this identity as revoked, so ask from another host. If this host was replaced, run `zeroctl leave --local`.")
	}
	return &statusAnswer{
		Verdict: view.Unknown, Keepers: members, problem: problem, Trouble: append([]string{problem.Error()}, finding.Lines(own)...),
		Findings: append([]api.Finding{first}, own...),
	}
}
