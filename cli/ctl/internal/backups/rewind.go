//go:build linux && !portable

package backups

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	// planPatience is how long one request for a rewind's plan may take, beyond --timeout.
	planPatience = 10 * time.Minute
	// mostCounted bounds a count of transactions from GTIDs. A larger difference includes GTIDs that a primary has skipped.
	mostCounted = 1e11
)

func rewindCommand(a *app.App) *cobra.Command {
	var (
		request             api.RewindStartRequest
		yes, noWait, status bool
		abort               string
	)
	cmd := &cobra.Command{
		Use: "rewind GROUP", Short: "Restore a live host group to a point in time (in-place PITR)", Args: command.OneName,
		Long: `Shows the plan of an in-place point-in-time recovery (PITR), and what it would give up.
With --yes, the primary's agent restores the target while the group serves. The keepers
then stop writes, swap the data, rebuild the other servers, reopen writes and take a full
backup. The recovery continues if the command is interrupted.
The old data stays on disk, and the old timeline in the archive.`,
		Example: `  zeroctl backup rewind orders --before-gtid 0-1-4712
  zeroctl backup rewind orders --to-time 2026-03-01T14:30:00Z --yes
  zeroctl backup rewind orders --status`,
	}
	target, flags := targetFlags(a, cmd), cmd.Flags()
	flags.BoolVar(&yes, "yes", false, "carry the plan out")
	flags.BoolVar(&noWait, "no-wait", false, "return once the in-place PITR has started")
	flags.BoolVar(&status, "status", false, "show the group's last in-place PITR, and watch it if it is running")
	flags.StringVar(&abort, "abort", "", "undo the running in-place PITR for this `reason`, if it has not passed its commit point")
	flags.StringVar(&request.KeyRef, "identity-ref", "", "`reference` to the key of an encrypted repository, which the primary's agent reads on its own host")
	flags.StringVar(&request.Address, "on", "", "`server` to restore, if the restored primary is lost before any replica is rebuilt")
	complete.Server(a, cmd, "on")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, group := cmd.Context(), args[0]
		t, err := target()
		request.HostGroup, request.Target = group, rewindTarget(t)
		aimed := request.Target.ToTime+request.Target.ToGTID+request.Target.BeforeGTID != ""
		var rewind api.Rewind
		switch aborts := flags.Changed("abort"); {
		case err != nil:
		case status && aborts || (status || aborts) && (aimed || yes):
			err = exit.Usagef("give only one of a target, --status and --abort")
		case status:
			err = a.Conn.Read(ctx, api.RewindShow, api.RewindRef{HostGroup: group}, &rewind)
		case aborts && abort == "":
			err = exit.Usagef("--abort is empty: say why, it is kept")
		case aborts:
			err = a.Conn.Write(ctx, 0, api.RewindAbort, api.RewindRef{HostGroup: group, Reason: abort}, &rewind)
		case !aimed:
			err = exit.Usagef("give --to-time, --to-gtid or --before-gtid; `zeroctl backup find %s` lists the transactions", group)
		default:
			if err = lookup.ServerAddress(ctx, a, group, &request.Address); err != nil {
				return err
			}
			if err = planRewind(ctx, a, request, yes); err != nil || !yes {
				return err
			}
			err = a.Conn.Write(ctx, 0, api.RewindStart, request, &rewind)
		}
		if err != nil {
			return err
		}
		if !noWait {
			if err := tasks.FollowRewind(ctx, a, &rewind); err != nil {
				return exit.Failedf(api.OutcomeUnknown, "stopped watching, but the in-place PITR continues: see `zeroctl backup rewind %s --status`: %v", group, err)
			}
		}
		return showRewind(a, rewind, abort != "")
	}
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func rewindTarget(t restore.Target) api.RewindTarget {
	target := api.RewindTarget{Backup: t.Backup, ToGTID: t.GTIDText(), BeforeGTID: t.BeforeText()}
	if !t.Time.IsZero() {
		target.ToTime = t.Time.UTC().Format(time.RFC3339)
	}
	if !t.AsOf.IsZero() {
		target.AsOf = t.AsOf.UTC().Format(time.RFC3339)
	}
	return target
}

// awaitPlan repeats the request for as long as the agent works on the plan.
func awaitPlan(ctx context.Context, a *app.App, request api.RewindStartRequest) (api.RewindPlanAnswer, error) {
	client, err := a.Conn.Connect()
	if err != nil {
		return api.RewindPlanAnswer{}, err
	}
	request.PlanID = rand.Text()
	for {
		var plan api.RewindPlanAnswer
		asking, cancel := context.WithTimeout(ctx, a.Conn.Timeout+planPatience)
		done := a.Printer.Progress("the agent reads the archive")
		err := client.Read(asking, api.RewindPlan, request, &plan)
		done()
		cancel()
		if err != nil || plan.Pending == "" {
			return plan, err
		}
		if a.Printer.Format != printer.JSON {
			fmt.Fprintln(a.Streams.Err, "planning:", a.Printer.Line(plan.Pending))
		}
	}
}

// closedText words the estimate of how long writes are closed. An older keeper gives none.
func closedText(plan api.RewindPlanAnswer) string {
	if plan.ClosedMS == 0 {
		return ""
	}
	closed := time.Duration(plan.ClosedMS) * time.Millisecond
	about := closed.Round(10 * time.Second).String()
	if closed > 5*time.Minute {
		about = strings.TrimSuffix(closed.Round(time.Minute).String(), "0s")
	}
	return "about " + about + ": " + plan.ClosedBasis
}

// planRewind asks for the plan and prints it. JSON has room for one answer, which with yes is the rewind.
func planRewind(ctx context.Context, a *app.App, request api.RewindStartRequest, yes bool) error {
	plan, err := awaitPlan(ctx, a, request)
	if err != nil || yes && a.Printer.Format == printer.JSON {
		return err
	}
	return a.Printer.Answer(printer.Output{JSON: plan, Text: func(t *text.Writer) {
		replayed, reopen := fmt.Sprintf("%d transactions", plan.Transactions), "after the swap"
		if plan.LastMS != 0 {
			replayed += ", the last of " + time.UnixMilli(plan.LastMS).UTC().Format(time.RFC3339)
		}
		if plan.Waits {
			reopen = "once a rebuilt replica acknowledges"
		}
		t.Fields("host group", plan.HostGroup, "restored on", plan.Address, "backup", fmt.Sprintf("%s (%s)", plan.Backup, view.Size(uint64(plan.Bytes))),
			"replayed", replayed, "position", plan.Position, "given up", givenUp(plan), "writes", "stop after the restore, and reopen "+reopen,
			"closed for", closedText(plan),
			"accounts", "get their passwords and grants of the target, except zero's own: repeat later changes afterwards")
		for _, s := range plan.Replicas {
			if s.Waits == "" {
				t.Line("%s will be rebuilt.", s.Address)
			} else {
				t.Marked(text.Bad, "%s stays out of the group until it is rebuilt: %s.", s.Address, s.Waits)
			}
		}
		for _, w := range plan.Warnings {
			t.Marked(text.Bad, "warning: %s", w)
		}
		t.Line("")
		if !yes {
			t.Line("Nothing was changed. Repeat the command with --yes to restore in place.")
		}
	}})
}

func givenUp(plan api.RewindPlanAnswer) string {
	const later = ", and every write until the restore ends"
	now, errNow := gtid.Parse(plan.Now)
	restored, errRestored := gtid.Parse(plan.Position)
	if errNow != nil || errRestored != nil || now.Empty() {
		return "all that follows that position" + later
	}
	if n := now.Count() - restored.Count(); now.Covers(restored) && n < mostCounted {
		return fmt.Sprintf("%d transactions, up to %s%s", n, plan.Now, later)
	}
	return "the transactions up to " + plan.Now + later
}

// showRewind prints a rewind. An undone rewind is an error, unless this command has aborted it.
func showRewind(a *app.App, r api.Rewind, aborted bool) error {
	v := printer.Output{JSON: r, Text: func(t *text.Writer) {
		state, writes := r.State, "closed"
		if r.Open {
			state = work.OfRewind(r).Line()
		}
		if r.WritesOpen {
			writes = "open"
		}
		fields := []string{"in-place PITR", r.ID, "host group", r.HostGroup, "server", r.Address, "started", text.Clock(time.UnixMilli(r.StartedMS)) + " by " + r.By,
			"state", state, "writes", writes, "reason", r.Error}
		if r.Committed {
			fields = append(fields, "position", r.Position, "old timeline", "ends at "+cmp.Or(r.Abandoned, "an unknown position"), "old data", r.OldData,
				"notes", r.Notes)
		}
		t.Fields(fields...)
		for _, s := range r.Replicas {
			t.Marked(text.Bad, "%s is not rebuilt yet: %s", s.Address, cmp.Or(s.Waits, "its clone runs"))
		}
	}}
	if !r.Open && !r.Committed && !aborted {
		v.Err = exit.Failedf(api.Common, "the in-place PITR of %s was undone: %s", r.HostGroup, r.Error)
	}
	return a.Printer.Answer(v)
}
