package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
	"github.com/zerokeeper/zero/transport/wait"
)

func restartCommand(a *app.App) *cobra.Command {
	r := &rollingRestart{app: a, Restarted: []string{}, Skipped: []skippedServer{}}
	var since string
	var cancel bool
	cmd := &cobra.Command{
		Use: "restart GROUP", Short: "Restart a host group's servers in turn", Args: command.OneName,
		Long: `Restarts each replica, and waits until it has rejoined and caught up. A switchover then
moves the primary, and the old primary restarts last. Each agent needs --clone-start-command.
A server that is in maintenance mode is skipped.

The keepers check the group before each server, and stop at the first failure. They go on if
this command ends, and a second run meanwhile follows the same restart. --cancel stops it.
After a failure, --since skips the servers that are done.`,
		Example: "  zeroctl group restart orders --dry-run\n  zeroctl group restart orders --reason \"new buffer pool size\"",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.limit <= 0 {
				return exit.Usagef("--wait must be above 0")
			}
			if r.Group, r.since, r.resumed = args[0], a.Now(), since != ""; r.resumed {
				if r.since, _, err = literal.Time(since); err != nil {
					return exit.Usagef("--since %q: want a time such as 2026-03-01T02:00:00Z", since)
				}
			}
			if cancel && r.DryRun {
				return exit.Usagef("give only one of --cancel and --dry-run")
			} else if cancel {
				return r.cancel(cmd.Context())
			}
			return r.finish(r.run(cmd.Context()))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.reason, "reason", "rolling restart", "reason to record with the switch")
	flags.StringVar(&since, "since", "", "skip the servers that have started since this `time`, which is UTC unless it has a zone")
	flags.DurationVar(&r.limit, "wait", 30*time.Minute, "how long each server may take to restart, and then to catch up")
	flags.BoolVar(&r.allowLast, "allow-last-replica", false, "also restart the only replica that acknowledges commits")
	flags.BoolVar(&r.accept, "accept-differences", false, "switch even if the restarted replicas differ from the primary for clients")
	flags.BoolVar(&r.closeLocks, "close-lock-holders", false, "let the switch close the sessions whose GET_LOCK outlasts its drain")
	flags.BoolVar(&r.DryRun, "dry-run", false, "check the group, show the steps and restart nothing")
	flags.BoolVar(&cancel, "cancel", false, "stop the running rolling restart before its next server")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// rollingRestart is one run of "zeroctl group restart". Its exported fields are the command's JSON.
type rollingRestart struct {
	app        *app.App
	reason     string
	since      time.Time // of the first run
	resumed    bool      // since is an earlier run's
	limit      time.Duration
	allowLast  bool
	accept     bool // the differences that a new my.cnf makes
	closeLocks bool
	began      bool // something may have been changed
	goesOn     bool // the keepers may still be at work

	Group     string          `json:"hostGroup"`
	DryRun    bool            `json:"dryRun,omitempty"`
	Restarted []string        `json:"restarted"`
	Skipped   []skippedServer `json:"skipped"`
	Left      []string        `json:"left"` // in their order
	Primary   string          `json:"primary,omitempty"`
	Switch    string          `json:"switch,omitempty"`
}

type skippedServer struct {
	Address string `json:"address"`
	Why     string `json:"why"`
}

// check lists the servers to restart, with the primary last. It refuses what would stop the run later.
func (r *rollingRestart) check(ctx context.Context, plan api.RestartPlanAnswer) error {
	var refusals, last []string
	for _, s := range plan.Servers {
		switch {
		case s.HandsOff:
			r.skip(s.Address, "it is in maintenance mode")
			continue
		case r.resumed && time.Duration(s.UptimeS)*time.Second <= r.app.Now().Sub(r.since):
			r.skip(s.Address, "it has started since "+r.since.UTC().Format(time.RFC3339))
			continue
		case s.Primary:
			last = append(last, s.Address)
		default:
			r.Left = append(r.Left, s.Address)
		}
		if s.Unable != "" {
			refusals = append(refusals, s.Unable)
		}
		if s.Last != "" && !r.allowLast {
			refusals = append(refusals, s.Last+"; --allow-last-replica accepts that")
		} else if s.Last != "" {
			r.say("%s", s.Last)
		}
	}
	r.Left = append(r.Left, last...)
	if len(refusals) > 0 {
		return api.Errorf(api.TaskRefused, "%s", strings.Join(refusals, "; "))
	}
	if len(last) == 0 {
		return nil
	}
	_, err := r.successor(ctx, false)
	return err
}

func (r *rollingRestart) skip(address, why string) {
	r.Skipped = append(r.Skipped, skippedServer{address, why})
	r.say("%s is skipped: %s", address, why)
}

// awaitCalm returns the plan once nothing is in the way. It waits long only for a restart that an earlier run left behind.
func (r *rollingRestart) awaitCalm(ctx context.Context) (api.RestartPlanAnswer, error) {
	plan, err := r.plan(ctx, "")
	if err != nil {
		return plan, err
	}
	for _, s := range plan.Servers {
		if s.Restart != nil && s.Restart.State == api.TaskRunning && !r.DryRun {
			r.say("%s is restarting already", s.Address)
			if err := r.follow(ctx, s.Address, s.Restart.ID); err != nil {
				return plan, err
			}
		}
	}
	err = r.poll(ctx, r.app.Conn.Timeout, api.TaskRefused, func(ctx context.Context) (_ string, err error) {
		plan, err = r.plan(ctx, "")
		return plan.Obstacle, err
	})
	return plan, err
}

// awaitRestart waits until an agent reports the end of a restart.
func (r *rollingRestart) awaitRestart(ctx context.Context, address, id string) error {
	return r.poll(ctx, r.limit, api.Deadline, func(ctx context.Context) (string, error) {
		plan, err := r.plan(ctx, "")
		switch s := serverIn(plan, address); {
		case err != nil:
			return "", err
		case s.Restart == nil && s.Unsettled != "": // a new leader has no heartbeat yet
			return s.Unsettled, nil
		case s.Restart == nil || s.Restart.ID != id:
			return "", exit.Failedf(api.OutcomeUnknown, "the agent of %s no longer reports the restart", address)
		case s.Restart.State == api.TaskRunning:
			return address + " is still " + s.Restart.Phase, nil
		case s.Restart.State != api.TaskDone:
			return "", exit.Failedf(api.Common, "the restart of %s failed: %s", address, s.Restart.Error)
		}
		return "", nil
	})
}

// follow waits until a server has restarted, rejoined, and applied what the primary had by then.
func (r *rollingRestart) follow(ctx context.Context, address, id string) error {
	err := r.awaitRestart(ctx, address, id)
	if err != nil {
		return err
	}
	reach, rejoined := "", false
	err = r.poll(ctx, r.limit, api.Deadline, func(ctx context.Context) (string, error) {
		plan, err := r.plan(ctx, reach)
		switch s := serverIn(plan, address); {
		case s.Rebuild != "" && s.Unsettled != "":
			return "", exit.Failedf(api.Common, "%s has restarted, and cannot rejoin without a rebuild: %s", address, s.Unsettled)
		case err != nil || s.Unsettled != "" || rejoined:
			return s.Unsettled, err
		}
		reach, rejoined = plan.Position, true
		return address + " is catching up", nil
	})
	if err == nil {
		r.say("%s has rejoined and caught up", address)
	}
	return err
}

// successor returns a planned switch that passes its dry run. With cooled, it waits for the end
// of the group's cooldown; otherwise it takes a switch that the cooldown hides from the dry run.
func (r *rollingRestart) successor(ctx context.Context, cooled bool) (request api.SwitchStartRequest, err error) {
	groups, err := lookup.Groups(ctx, r.app, r.Group)
	if err != nil {
		return request, err
	}
	if len(groups) == 0 || groups[0].Detail == nil {
		return request, api.Errorf(api.KeyMissing, "there is no host group %q", r.Group)
	}
	g, limit := groups[0], r.app.Conn.Timeout
	if cooldown := time.Duration(g.CooldownLeftMS) * time.Millisecond; cooled && cooldown > 0 {
		r.say("the next switch is allowed in %v", cooldown.Round(time.Second))
		limit += cooldown
	}
	request = api.SwitchStartRequest{HostGroup: g.Name, FromIndex: &g.Writable, Reason: r.reason, AcceptDifferences: r.accept, CloseLockHolders: r.closeLocks}
	err = r.poll(ctx, limit, api.PreflightFailed, func(ctx context.Context) (string, error) {
		choice, err := switches.Choose(ctx, r.app, g, request, nil)
		if err != nil {
			return "", err
		}
		dry := choice.DryRun
		request.ToIndex = dry.ToIndex
		switch {
		case dry.Would && cooled:
			for _, objection := range choice.PassedOver {
				r.say("passed over %s", objection)
			}
			return "", nil
		case dry.Would, dry.Code == api.TooFrequent && !cooled:
			return "", nil
		case dry.Code == api.NoCandidate && !cooled:
			return "", api.Errorf(api.NoCandidate, "%s cannot restart without an outage: %s", g.Primary, choice.Refusal())
		}
		return fmt.Sprintf("a switch to %s would be refused: %s", cmp.Or(dry.To, "a replica"), choice.Refusal()), nil
	})
	return request, err
}

func (r *rollingRestart) plan(ctx context.Context, reach string) (plan api.RestartPlanAnswer, err error) {
	err = r.app.Conn.Read(ctx, api.RestartPlan, api.RestartPlanRequest{HostGroup: r.Group, Reach: reach}, &plan)
	if exit.APICode(err) == api.UnknownRequest {
		return plan, api.Errorf(api.UpgradeFirst, "the leading keeper is too old to restart servers: upgrade the keepers")
	}
	for _, s := range plan.Servers {
		if s.Primary {
			r.Primary = s.Address
		}
	}
	return plan, err
}

// serverIn returns a plan's server, or the zero value.
func serverIn(plan api.RestartPlanAnswer, address string) api.RestartServer {
	if i := slices.IndexFunc(plan.Servers, func(s api.RestartServer) bool { return s.Address == address }); i >= 0 {
		return plan.Servers[i]
	}
	return api.RestartServer{}
}

// poll asks until pending says that nothing is missing, also while the keepers elect. After limit it fails with code.
func (r *rollingRestart) poll(ctx context.Context, limit time.Duration, code api.Code, pending func(context.Context) (string, error)) error {
	for until := time.Now().Add(limit); ; {
		missing, err := pending(ctx)
		switch {
		case ctx.Err() != nil:
		case err == nil && missing == "", err != nil && (!exit.Transient(err) || time.Now().After(until)):
			return err
		case time.Now().After(until) && code == api.Deadline:
			return exit.Failedf(code, "--wait ran out after %v: %s", limit, missing)
		case time.Now().After(until):
			return api.Errorf(code, "%s", missing)
		}
		if !wait.Sleep(ctx, command.PollEvery) {
			return exit.Failedf(api.Cancelled, "interrupted; a restart that has begun goes on")
		}
	}
}

// say shows a step at once. JSON output has only the outcome.
func (r *rollingRestart) say(format string, args ...any) {
	if r.app.Printer.Format != printer.JSON {
		fmt.Fprintln(r.app.Streams.Out, r.app.Printer.Line(fmt.Sprintf(format, args...)))
	}
}

// finish shows where the run stands, and how to go on after a failure.
func (r *rollingRestart) finish(err error) error {
	if r.goesOn {
		err = fmt.Errorf("%w; the keepers go on with a rolling restart that they have recorded: see `zeroctl work`, or stop it with --cancel", err)
	} else if err != nil && !r.began {
		return fmt.Errorf("nothing was restarted: %w", err)
	}
	if r.Left == nil {
		r.Left = []string{}
	}
	list := func(addresses []string) string { return cmp.Or(strings.Join(addresses, ", "), "none") }
	return r.app.Printer.Answer(printer.Output{JSON: r, Err: err, Text: func(t *text.Writer) {
		switch {
		case r.DryRun:
			t.Line("would restart, in this order: %s", list(r.Left))
		case err == nil:
			t.Marked(text.Good, "Done. Restarted: %s. The primary is %s.", list(r.Restarted), r.Primary)
		case r.goesOn || len(r.Left) == 0:
			t.Line("Restarted so far: %s. Left: %s.", list(r.Restarted), list(r.Left))
		default:
			t.Marked(text.Bad, "Stopped at %s. Restarted: %s. Left: %s. The primary is %s.", r.Left[0], list(r.Restarted), list(r.Left), r.Primary)
			t.Line("To go on, run the command again with --since %s", r.since.UTC().Format(time.RFC3339))
		}
	}})
}
