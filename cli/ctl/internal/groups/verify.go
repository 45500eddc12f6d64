package groups

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// verifyCommand is "zeroctl group verify".
func verifyCommand(a *app.App) *cobra.Command {
	var request api.VerifyRequest
	var last, follow, cancel bool
	cmd := &cobra.Command{
		Use: "verify GROUP", Short: "Compare the rows of a host group's servers", Args: command.OneName,
		Long: `Compares definitions and rows on all servers, in throttled chunks, while the group takes
writes. The comparison goes on after a switch, and when this command is interrupted.
A replica that the majority outvotes gives no reads, clones or backups, and is promoted last.

The exit code is 0 only if all chosen tables were compared on all servers, and no difference
is known. It is 5 for a difference or for anything not compared, and 1 if the run failed.`,
		Example: "  zeroctl group verify orders\n  zeroctl group verify orders --only shop.items --unthrottled\n  zeroctl group verify orders --last",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			starts := len(request.Only) > 0 || request.Unthrottled
			if modes := slices.DeleteFunc([]bool{starts, last, follow, cancel}, func(on bool) bool { return !on }); len(modes) > 1 {
				return exit.Usagef("--last, --follow and --cancel take no other flag of this command")
			}
			request.HostGroup = args[0]
			ctx, v := cmd.Context(), api.Verification{}
			switch {
			case cancel:
				err = a.Conn.Write(ctx, 0, api.VerifyCancel, request, &v)
			case last || follow:
				err = a.Conn.Read(ctx, api.VerifyShow, request, &v)
			default:
				err = a.Conn.Write(ctx, 0, api.VerifyStart, request, &v)
			}
			switch {
			case exit.APICode(err) == api.UnknownRequest:
				return api.Errorf(api.UpgradeFirst, "the leading keeper is too old to compare rows: upgrade the keepers")
			case err != nil:
				return err
			case cancel:
				return a.Printer.Done("hostGroup", request.HostGroup, "its comparison is cancelled")
			case !last:
				if v, err = followVerify(ctx, a, v); err != nil {
					return err
				}
			}
			return a.Printer.Answer(printer.Output{JSON: v, Err: verifyOutcome(v, last), Text: func(t *text.Writer) { verificationText(t, v, last) }})
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&request.Only, "only", nil, "compare only this `name`: DATABASE or DATABASE.TABLE; may be repeated")
	flags.BoolVar(&request.Unthrottled, "unthrottled", false, "make no pauses between chunks")
	flags.BoolVar(&last, "last", false, "show what is known of the whole group, and start nothing")
	flags.BoolVar(&follow, "follow", false, "wait for the running comparison, and start none")
	flags.BoolVar(&cancel, "cancel", false, "end the running comparison")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// followVerify shows a run's progress on stderr until the run ends.
func followVerify(ctx context.Context, a *app.App, v api.Verification) (api.Verification, error) {
	err := tasks.Await(ctx, a, work.OfVerification(v), func(ctx context.Context) (work.Item, error) {
		var now api.Verification
		switch err := a.Conn.Read(ctx, api.VerifyShow, api.VerifyRequest{HostGroup: v.HostGroup}, &now); {
		case err != nil:
			return work.Item{}, err
		case now.Full != nil && now.Full.ID == v.Run.ID: // the next run has begun already
			now.Run, now.Full = now.Full, nil
		case now.Run == nil || now.Run.ID != v.Run.ID:
			return work.Item{}, exit.Failedf(api.Conflict, "another comparison has taken the place of %s: see --last", v.Run.ID)
		}
		v = now
		return work.OfVerification(v), nil
	})
	if errors.Is(err, tasks.ErrLeft) {
		err = exit.Failedf(api.Cancelled, "interrupted; the comparison goes on: see it with --follow, or end it with --cancel")
	}
	return v, err
}

// verifyOutcome is nil only if everything was compared and is equal. With whole, a run over some tables is not enough.
func verifyOutcome(v api.Verification, whole bool) error {
	switch r := v.Run; {
	case len(v.Differences) > 0:
		return exit.Unhealthyf("the servers of host group %s differ", v.HostGroup)
	case r != nil && r.State != api.TaskDone && r.State != api.TaskRunning:
		return exit.Failedf(api.Common, "comparison %s did not finish: %s", r.ID, r.Error)
	case r == nil || whole && v.Summary.Result == "":
		return exit.Unhealthyf("no comparison has gone through all tables of host group %s yet", v.HostGroup)
	case len(r.Skipped)+len(r.Uncompared) > 0 || whole && v.Summary.Result != api.VerifyEqual:
		return exit.Unhealthyf("no difference was found, but not everything was compared")
	}
	return nil
}

func verificationText(t *text.Writer, v api.Verification, whole bool) {
	if whole && v.Full != nil {
		verifyRunText(t, v.Full)
	}
	if v.Run != nil {
		verifyRunText(t, v.Run)
	}
	for _, d := range v.Differences {
		what := fmt.Sprintf("The definition of %s %s differs", d.Kind, d.Table)
		switch {
		case d.Table == "":
			what = "Further objects differ"
		case d.Kind == api.DifferentGTIDs:
			what = "Some servers lack " + d.Table
		case d.Kind == api.DifferentRows && cmp.Or(d.From, d.To) != "":
			what = fmt.Sprintf("The rows of %s differ, with %s from %s to %s", d.Table, d.Key, d.From, d.To)
		case d.Kind == api.DifferentRows:
			what = "The rows of " + d.Table + " differ"
		}
		t.Marked(text.Bad, "%s.", what)
		t.Line("  %s", d.Verdict)
		if d.Detail != "" {
			t.Line("  %s", d.Detail)
		}
	}
	if len(v.Differences) > 0 {
		t.Line("\"zeroctl status\" says what to do.")
	} else if verifyOutcome(v, whole) == nil {
		t.Marked(text.Good, "No difference is known.")
	}
	if (whole || len(v.Differences) > 0) && !v.Next.IsZero() {
		t.Line("The next scheduled comparison is due at %s.", text.Clock(v.Next))
	}
}

func verifyRunText(t *text.Writer, r *api.VerifyRun) {
	scope := cmp.Or(strings.Join(r.Only, ", "), "all tables")
	if r.Nontransactional {
		scope = "the tables without transactions"
	}
	switch r.State {
	case api.TaskRunning:
		t.Line("Comparing %s since %s: %s.", scope, text.Clock(r.Started), work.OfVerification(api.Verification{Run: r}).Line())
	case api.TaskDone:
		t.Line("Compared %s at %s, in %v: %s and %s on %s.", scope, text.Clock(r.Ended), r.Ended.Sub(r.Started).Round(100*time.Millisecond),
			view.Count(r.Tables, "table", "tables"), view.Count(int(r.Rows), "row", "rows"), strings.Join(r.Servers, ", "))
	default:
		t.Line("The comparison of %s ended early at %s: %s", scope, text.Clock(r.Ended), r.Error)
	}
	for _, s := range r.Skipped {
		t.Line("  not compared: server %s: %s", s.Address, s.Reason)
	}
	for _, u := range r.Uncompared {
		t.Line("  not compared: %s: %s", u.Table, u.Reason)
	}
	if r.Truncated {
		t.Line("  not compared: further objects; --only shows those of one database")
	}
}
