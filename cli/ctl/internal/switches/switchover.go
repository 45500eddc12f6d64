package switches

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// noReason is recorded for a switchover or failover without --reason.
const noReason = "no reason was given"

// SwitchoverCommand is "zeroctl switchover".
func SwitchoverCommand(a *app.App) *cobra.Command {
	f := StartFlags{choose: true}
	return newStartCommand(a, &f, f.planned, &cobra.Command{
		Use: "switchover GROUP [--to SERVER] [--reason TEXT]", Short: "Move a running primary to the best replica, or to a named one",
		Long: `Starts a switchover and shows each step. Proxies hold writes meanwhile: clients see a
pause. A session whose state cannot move gets error 1927. The exit code is 0 if the
switchover is done, 1 if it was rolled back, and 4 if it was refused. After a switchover
the command waits up to 2 s until status shows the group as healthy.

Without --to, zeroctl takes the first replica in the keepers' ranking that passes a dry
run. Replicas with doubtful rows or other drawbacks come last. Otherwise those in prefer
come first, then those in the primary's zone, then those with the least lag. Read replicas,
replicas in never and replicas in maintenance mode are skipped. --dry-run --all shows
the ranking.

Ctrl-C only stops watching. "zeroctl switch abort" stops the switch.`,
		Example: `  zeroctl switchover orders --dry-run
  zeroctl switchover orders --reason "kernel update of db1"
  zeroctl switchover orders --from db1 --to db2 --reason test`,
	})
}

// FailoverCommand is "zeroctl failover".
func FailoverCommand(a *app.App) *cobra.Command {
	f := StartFlags{choose: true, failover: true}
	return newStartCommand(a, &f, f.unplanned, &cobra.Command{
		Use: "failover GROUP [--to SERVER] [--reason TEXT]", Short: "Replace a lost primary",
		Long: `The keepers treat the primary as lost and do not depend on it. They promote the best
replica, unless --to names another.

The command refuses to replace a primary that answers and is writable, unless --from names
it. "zeroctl switchover" moves such a primary. --dry-run assumes that the primary is lost.

The lossless policy refuses a failover that might lose acknowledged writes. --policy
available promotes the best replica and records the possible loss.`,
		Example: `  zeroctl failover orders --dry-run
  zeroctl failover orders --from db1 --reason "db1 burns"`,
	})
}

// aimFailover binds a failover to the present primary, and refuses if that works. The keepers may have replaced the
// lost primary before the operator has finished typing.
func aimFailover(ctx context.Context, a *app.App, request *api.SwitchStartRequest) error {
	groups, err := lookup.Groups(ctx, a, request.HostGroup)
	if err != nil {
		return err
	}
	if len(groups) == 0 {
		return lookup.NoSuchGroup(request.HostGroup)
	}
	g := groups[0]
	request.FromIndex = &g.Writable
	if g.Detail == nil {
		return nil
	}
	agent := lookup.AgentsByAddress(g.Detail.Agents)[g.Primary]
	writable := slices.ContainsFunc(g.Datasources, func(d api.GroupMember) bool { return d.Address == g.Primary && !d.ReadOnly })
	state := "running and writable"
	if !view.Writes(g) {
		state = "running"
	}
	if view.Writes(g) && !writable || !agent.Connected || !agent.Heard() || agent.MySQL.Status != 1 {
		return nil
	}
	return api.Errorf(api.InvalidSwitch, "nothing was done: %s is the primary of %s, and was %[5]s %[3]s ago. "+
		"`zeroctl switchover %[2]s` moves a working primary. To fail over anyway, add --from %[4]s",
		lookup.Server{Name: agent.ID, Address: g.Primary}, g.Name, view.Millis(float64(agent.AgeMS)), cmp.Or(agent.ID, g.Primary), state)
}

// chooseSuccessor aims a planned switch at the replica that [Choose] takes, and returns its dry run.
func chooseSuccessor(ctx context.Context, a *app.App, request *api.SwitchStartRequest) (*api.SwitchDryRunAnswer, error) {
	groups, err := lookup.Groups(ctx, a, request.HostGroup)
	if err != nil {
		return nil, err
	}
	if len(groups) == 0 {
		return nil, lookup.NoSuchGroup(request.HostGroup)
	}
	g := groups[0]
	if request.FromIndex == nil { // the choice holds only for this primary
		request.FromIndex = &g.Writable
	}
	choice, err := Choose(ctx, a, g, *request, nil)
	if err != nil {
		return nil, err
	}
	for _, objection := range choice.PassedOver {
		fmt.Fprintln(a.Streams.Err, a.Printer.Line("passed over "+printer.PlainWords(objection)))
	}
	request.ToIndex = choice.DryRun.ToIndex
	return choice.DryRun, nil
}

// heartbeatWait is five heartbeats at the default interval.
const heartbeatWait = 2 * time.Second

// awaitHeartbeats waits until a host group is healthy, for at most heartbeatWait. Status goes by heartbeats, so just after a
// switch it still reports a read-only primary and a writable replica, which would stop a script. The switch is done in any
// case, so an error only ends the wait.
func awaitHeartbeats(ctx context.Context, fr connection.Reader, group string) {
	ctx, cancel := context.WithTimeout(ctx, heartbeatWait)
	defer cancel()
	amiss := func(f api.Finding) bool { return f.Group == group && f.Severity != api.SeverityNote }
	for {
		var cluster api.ClusterViewAnswer
		if fr.Read(ctx, api.ClusterView, struct{}{}, &cluster) != nil || !slices.ContainsFunc(finding.Unannounced(cluster.Findings), amiss) || !wait.Sleep(ctx, command.PollEvery) {
			return
		}
	}
}
