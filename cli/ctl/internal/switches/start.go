package switches

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// noteColumn is where the notes of the steps begin.
const noteColumn = len("15:04:05.000" + text.Gap + "rolling-back")

// StartFlags are the flags of "switch start", "switchover" and "failover".
type StartFlags struct {
	Group, Reason string
	To, From      string
	noWait        bool
	failover      bool
	dryRun, all   bool
	policy        string
	accept        bool
	closeLocks    bool
	Wait          time.Duration
	choose        bool // --to and --reason are optional
}

// planned declares the flags of a planned switch.
func (f *StartFlags) planned(flags *pflag.FlagSet) {
	flags.BoolVar(&f.accept, "accept-differences", false, "switch even if the new primary differs for clients")
	flags.BoolVar(&f.closeLocks, "close-lock-holders", false, "close the sessions whose GET_LOCK outlasts the drain, instead of rolling back")
}

// unplanned declares the flags of a failover.
func (f *StartFlags) unplanned(flags *pflag.FlagSet) {
	flags.StringVar(&f.policy, "policy", "", "override the group's policy for this failover: lossless or available")
}

// newStartCommand completes a command that starts a switch. own declares the flags that not all such commands have.
func newStartCommand(a *app.App, f *StartFlags, own func(*pflag.FlagSet), cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&f.Group, "group", "", "host group, instead of the argument")
	flags.StringVar(&f.To, "to", "", "`server` to promote: name, address or index")
	flags.StringVar(&f.From, "from", "", "refuse unless this `server` is the primary now")
	flags.StringVar(&f.Reason, "reason", "", "reason to record")
	flags.BoolVar(&f.noWait, "no-wait", false, "return once the keepers accept the switch")
	flags.DurationVar(&f.Wait, "wait", 5*time.Minute, "how long to watch; the switch continues afterwards")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check every rule and start nothing")
	flags.BoolVar(&f.all, "all", false, "with --dry-run: also show the rules that passed")
	own(flags)
	command.GroupArgument(a, cmd)
	complete.Flag(a, cmd, "group", lookup.GroupNames)
	complete.Server(a, cmd, "to")
	complete.Server(a, cmd, "from")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		err := Start(cmd.Context(), a, *f, flags.Changed("from"), flags.Changed("to"))
		if f.failover {
			return err
		}
		return explainPlanned(cmd.Context(), a, f.Group, err)
	}
	return cmd
}

func startCommand(a *app.App) *cobra.Command {
	var f StartFlags
	own := func(flags *pflag.FlagSet) {
		flags.BoolVar(&f.failover, "failover", false, "treat the primary as lost")
		f.planned(flags)
		f.unplanned(flags)
	}
	return newStartCommand(a, &f, own, &cobra.Command{
		Use: "start GROUP [--to SERVER] --reason TEXT", Short: "Move the primary of a host group to another server",
		Long: `Starts a switchover and shows each step until the switch is done (exit code 0) or
rolled back (1, with the reason). Proxies hold writes meanwhile: clients see a pause.
A session whose state cannot move gets error 1927.

With --failover the keepers treat the primary as lost and do not depend on it. They
promote the best replica, unless --to names another. The lossless
policy refuses a failover that might lose acknowledged writes. --policy available
promotes the best replica and records the possible loss.

The keepers refuse a switchover if the new primary differs in a way that breaks
clients or alters data. Examples are accounts, replication filters, sql_mode and the
time zone. --accept-differences overrides the refusal, and the record says so.

A switchover waits for the holders of GET_LOCK as for transactions. A holder that
outlasts drain_timeout rolls the switch back, unless --close-lock-holders closes its
session. Another session can then take the lock while the first one's job still runs.

--dry-run starts nothing and shows the rules that fail; --all adds the others. Exit code 0
means that the switch would proceed to hold writes; 4 means that it would be refused.

Ctrl-C only stops watching. "zeroctl switch abort" stops the switch.`,
		Example: `  zeroctl switch start orders --to db2 --reason "kernel update of db1"
  zeroctl switch start --group orders --from 0 --to 1 --reason "test" -o json
  zeroctl switch start orders --failover --reason "db1 burns"
  zeroctl switch start orders --to db2 --dry-run`,
	})
}

// check refuses flags that do not fit together.
func (f *StartFlags) check(toGiven bool) error {
	switch {
	case f.Group == "":
		return exit.Usagef("GROUP is missing: `zeroctl group list` shows the host groups")
	case f.Reason == "" && !f.dryRun && !f.choose:
		return exit.Usagef("--reason is empty: say why, it is kept")
	case !toGiven && !f.failover && !f.choose:
		return exit.Usagef("--to is missing: name the new primary, or let `zeroctl switchover %s` choose", f.Group)
	case f.accept && f.failover:
		return exit.Usagef("--accept-differences is for switchovers: no failover is refused for differences")
	case f.closeLocks && f.failover:
		return exit.Usagef("--close-lock-holders is for switchovers: a failover always closes them")
	case f.policy != "" && !f.failover:
		return exit.Usagef("--policy is for --failover")
	case f.policy != "" && f.policy != api.PolicyLossless && f.policy != api.PolicyAvailable:
		return exit.Usagef("--policy %q: want %s or %s", f.policy, api.PolicyLossless, api.PolicyAvailable)
	case f.all && !f.dryRun:
		return exit.Usagef("--all is for --dry-run")
	case f.Wait <= 0:
		return exit.Usagef("--wait must be above 0; --no-wait does not wait")
	}
	return nil
}

// newRequest turns the flags into a request, with indexes for the servers.
func newRequest(ctx context.Context, a *app.App, f StartFlags, fromGiven, toGiven bool) (request api.SwitchStartRequest, err error) {
	request = api.SwitchStartRequest{
		HostGroup: f.Group, ToIndex: api.AnyIndex, Reason: cmp.Or(f.Reason, noReason), Policy: f.policy, AcceptDifferences: f.accept, CloseLockHolders: f.closeLocks,
	}
	if f.failover {
		request.Kind = api.KindFailover
	}
	if f.dryRun {
		request.Reason = cmp.Or(f.Reason, "dry run")
	}
	if fromGiven {
		request.FromIndex = new(int)
		*request.FromIndex, err = lookup.ServerIndex(ctx, a, f.Group, "from", f.From)
	}
	if toGiven && err == nil {
		request.ToIndex, err = lookup.ServerIndex(ctx, a, f.Group, "to", f.To)
	}
	return request, err
}

// Start requests a switch, or its dry run, and prints the outcome. fromGiven and toGiven say whether f.From and f.To count.
func Start(ctx context.Context, a *app.App, f StartFlags, fromGiven, toGiven bool) error {
	if err := f.check(toGiven); err != nil {
		return err
	}
	request, err := newRequest(ctx, a, f, fromGiven, toGiven)
	if err != nil {
		return err
	}
	var found *api.SwitchDryRunAnswer
	switch {
	case !toGiven && !f.failover:
		found, err = chooseSuccessor(ctx, a, &request)
	case f.dryRun:
		found, err = askDryRun(ctx, a, request)
	case f.failover && f.choose && !fromGiven:
		err = aimFailover(ctx, a, &request)
	}
	if err != nil {
		return err
	}
	if found != nil && (f.dryRun || !found.Would) {
		return showDryRun(a, found, f.all)
	}
	var started api.SwitchStarted
	if err := a.Conn.Write(ctx, 0, api.SwitchStart, request, &started); err != nil {
		return err
	}
	if f.noWait {
		return a.Printer.Answer(printer.Output{JSON: started, Text: func(t *text.Writer) {
			t.Line("switch %s accepted, generation %d; \"zeroctl switch show %s\" shows how it goes", started.ID, started.Generation, started.ID)
		}})
	}
	record, err := Watch(ctx, a, started.ID, f.Wait)
	if err != nil {
		return err
	}
	if err = switchEnd(a, record); err == nil && f.choose && !f.failover {
		awaitHeartbeats(ctx, a.Conn.Reader(), request.HostGroup)
	}
	return err
}

// switchEnd shows how a switch ended.
func switchEnd(a *app.App, record *api.Switch) error {
	v := printer.Output{JSON: map[string]any{"switch": record}, Text: func(t *text.Writer) {
		t.Line("")
		if record.State == StateDone {
			t.Marked(text.Good, "%s", Verdict(record))
			choiceText(t, record)
			warnOfLoss(t, record)
		} else {
			t.Marked(text.Bad, "Not done: the primary of %s did not move by this switch; it was %s.", record.HostGroup, place(record.FromIndex, record.From))
		}
		t.Line("zeroctl switch show %s has the whole record.", record.ID)
	}}
	if record.State != StateDone {
		v.Err = exit.Failedf(record.Code, "switch %s of %s was not done: %s", record.ID, record.HostGroup, Why(record))
	}
	return a.Printer.Answer(v)
}

// Watch shows each step and returns the final record. It keeps polling while no keeper answers, because a
// new leader finishes the switch.
func Watch(ctx context.Context, a *app.App, id string, wait time.Duration) (*api.Switch, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	ticker := time.NewTicker(command.PollEvery)
	defer ticker.Stop()
	shown, silent := 0, false
	for {
		record, err := readRecord(ctx, a, id)
		switch {
		case ctx.Err() != nil:
			return nil, watchEnded(ctx, a, id, wait)
		case err == nil:
			silent = false
			if shown, err = showSteps(a, record, shown); err != nil {
				return nil, err
			}
			if !record.Open {
				return record, nil
			}
		case !exit.Transient(err):
			return nil, fmt.Errorf("switch %s was accepted, but cannot be watched: %w", id, err)
		case !silent:
			silent = true
			fmt.Fprintf(a.Streams.Err, "no keeper answers (%s); asking on\n", text.Printable(printer.PlainWords(err.Error()), false))
		}
		select {
		case <-ctx.Done():
			return nil, watchEnded(ctx, a, id, wait)
		case <-ticker.C:
		}
	}
}

// watchEnded is why the watching ended before the switch did.
func watchEnded(ctx context.Context, a *app.App, id string, wait time.Duration) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return exit.Failedf(api.Deadline, "switch %s is not over after %s and goes on: \"zeroctl switch show %s\" shows it, \"zeroctl switch abort %s\" stops it", id, wait, id, id)
	}
	return exit.Failedf(api.Cancelled, "interrupted; switch %s goes on: \"zeroctl switch show %s\" shows it, \"zeroctl switch abort %s\" stops it", id, id, id)
}

// showSteps prints the new steps on stdout. With -o json it uses stderr, and only on a terminal.
func showSteps(a *app.App, record *api.Switch, shown int) (int, error) {
	out, color := a.Streams.Out, a.Streams.Color(a.Streams.OutTTY)
	if a.Printer.Format == printer.JSON {
		if !a.Streams.ErrTTY {
			return len(record.Steps), nil
		}
		out, color = a.Streams.Err, a.Streams.Color(true)
	}
	t := a.Printer.Writer(out, color)
	if shown == 0 {
		t.Line("switch %s of %s: %s → %s", record.ID, record.HostGroup, place(record.FromIndex, record.From), destination(record))
	}
	for i := shown; i < len(record.Steps); i++ {
		step := record.Steps[i]
		line := step.Time.UTC().Format("15:04:05.000") + text.Gap + step.State
		if step.Note != "" {
			line = text.Pad(line, noteColumn) + text.Gap + step.Note
		}
		t.Line("%s", line)
	}
	if err := t.Flush(); err != nil {
		return 0, fmt.Errorf("show the steps: %w", err)
	}
	return max(shown, len(record.Steps)), nil
}
