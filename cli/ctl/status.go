package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// statusAnswer is the JSON of "zeroctl status".
type statusAnswer struct {
	Healthy bool     `json:"healthy"`
	Trouble []string `json:"trouble"` // the keepers' problems, then what zeroctl saw itself
	Keepers []member `json:"keepers"`
	*api.ClusterViewAnswer
}

// statusCommand is "zeroctl status".
func (a *app) statusCommand() *cobra.Command {
	return a.consistencyFlag(&cobra.Command{
		Use: "status", Short: "Show the whole cluster and its problems", Args: cobra.NoArgs,
		Long: `Shows problems first, then keepers, host groups, proxies, nodes and agents. The exit code is 5
if there is a problem, or if keepers answer but have no leader. The exit code is 2 if no
keeper answers.`,
		Example: "  zeroctl status\n  zeroctl status --consistency stale    # also without a leader\n  zeroctl status >/dev/null || page-somebody",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.status(cmd.Context()) },
	})
}

func (a *app) status(ctx context.Context) error {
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
	s := statusAnswer{Keepers: members, ClusterViewAnswer: &cluster}
	s.Trouble = append(append([]string{}, cluster.Problems...), troubles(members)...)
	s.Healthy = len(s.Trouble) == 0
	v := view{JSON: s, Text: func(t *text) { statusText(t, &s) }}
	if !s.Healthy {
		v.Err = unhealthy("%s", count(len(s.Trouble), "thing needs a look", "things need a look"))
	}
	return a.answer(v)
}

// statusWithout shows each keeper's own status when there is no cluster view. Keepers that answer without a leader
// are unhealthy, not unreachable.
func (a *app) statusWithout(members []member, problem error) error {
	reachable := 0
	for _, m := range members {
		if m.Reachable {
			reachable++
		}
	}
	if exit := exitOf(problem); reachable > 0 && (exit == ExitUnreachable || errors.Is(problem, api.ErrDeadline) || errors.Is(problem, context.DeadlineExceeded)) {
		problem = &exitError{code: ExitUnhealthy, api: codeOf(problem), err: fmt.Errorf("%d of %d keepers answer, but the cluster does not: %w", reachable, len(members), problem)}
	}
	if errors.Is(problem, &api.Error{Code: api.ForeignCluster}) {
		problem = &exitError{code: ExitUnhealthy, api: api.ForeignCluster, err: problem}
	}
	s := statusAnswer{Keepers: members, Trouble: append([]string{problem.Error()}, troubles(members)...)}
	return a.answer(view{JSON: s, Err: problem, Text: func(t *text) {
		memberTable(t, members)
	}})
}

// statusText shows the cluster, problems first.
func statusText(t *text, s *statusAnswer) {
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
	for i, trouble := range s.Trouble {
		if i == 0 {
			t.Title("NEEDS A LOOK")
		}
		t.Marked(bad, "! %s", trouble)
	}
	t.Title("KEEPERS")
	memberTable(t, s.Keepers)
	if len(s.Groups) > 0 {
		t.Title("HOST GROUPS")
		groupTable(t, s.Groups)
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
	if len(s.Agents) > 0 {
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
