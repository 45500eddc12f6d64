package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/transport/api"
)

// pollEvery is the poll interval for a running switch.
const pollEvery = 100 * time.Millisecond

// noteColumn is where the notes of the steps begin.
const noteColumn = len("15:04:05.000" + gap + "rolling-back")

// startFlags are the flags of "switch start", "switchover" and "failover".
type startFlags struct {
	group, reason string
	to, from      string
	noWait        bool
	failover      bool
	dryRun, all   bool
	policy        string
	accept        bool
	closeLocks    bool
	wait          time.Duration
	choose        bool // --to and --reason are optional
}

// planned declares the flags of a planned switch.
func (f *startFlags) planned(flags *pflag.FlagSet) {
	flags.BoolVar(&f.accept, "accept-differences", false, "switch even if the new primary differs for clients")
	flags.BoolVar(&f.closeLocks, "close-lock-holders", false, "close the sessions whose GET_LOCK outlasts the drain, instead of rolling back")
}

// unplanned declares the flags of a failover.
func (f *startFlags) unplanned(flags *pflag.FlagSet) {
	flags.StringVar(&f.policy, "policy", "", "override the group's policy for this failover: lossless or available")
}

// startCommand completes a command that starts a switch. own declares the flags that not all such commands have.
func (a *app) startCommand(f *startFlags, own func(*pflag.FlagSet), cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&f.group, "group", "", "host group, instead of the argument")
	flags.StringVar(&f.to, "to", "", "`server` to promote: name, address or index")
	flags.StringVar(&f.from, "from", "", "refuse unless this `server` is the primary now")
	flags.StringVar(&f.reason, "reason", "", "reason to record")
	flags.BoolVar(&f.noWait, "no-wait", false, "return once the keepers accept the switch")
	flags.DurationVar(&f.wait, "wait", 5*time.Minute, "how long to watch; the switch continues afterwards")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check every rule and start nothing")
	flags.BoolVar(&f.all, "all", false, "with --dry-run: also show the rules that passed")
	own(flags)
	a.groupArgument(cmd)
	a.complete(cmd, "group", a.groupNames)
	a.completeServer(cmd, "to")
	a.completeServer(cmd, "from")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		err := a.switchStart(cmd.Context(), *f, flags.Changed("from"), flags.Changed("to"))
		if f.failover {
			return err
		}
		return a.explainPlanned(cmd.Context(), f.group, err)
	}
	return cmd
}

func (a *app) switchStartCommand() *cobra.Command {
	var f startFlags
	own := func(flags *pflag.FlagSet) {
		flags.BoolVar(&f.failover, "failover", false, "treat the primary as lost")
		f.planned(flags)
		f.unplanned(flags)
	}
	return a.startCommand(&f, own, &cobra.Command{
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
  zeroctl switch start --group orders --from 0 --to 1 --reason "drill" -o json
  zeroctl switch start orders --failover --reason "db1 burns"
  zeroctl switch start orders --to db2 --dry-run`,
	})
}

// check refuses flags that do not fit together.
func (f *startFlags) check(toGiven bool) error {
	switch {
	case f.group == "":
		return usage("GROUP is missing: `zeroctl group list` shows the host groups")
	case f.reason == "" && !f.dryRun && !f.choose:
		return usage("--reason is empty: say why, it is kept")
	case !toGiven && !f.failover && !f.choose:
		return usage("--to is missing: name the new primary, or let `zeroctl switchover %s` choose", f.group)
	case f.accept && f.failover:
		return usage("--accept-differences is for switchovers: no failover is refused for differences")
	case f.closeLocks && f.failover:
		return usage("--close-lock-holders is for switchovers: a failover always closes them")
	case f.policy != "" && !f.failover:
		return usage("--policy is for --failover")
	case f.policy != "" && f.policy != api.PolicyLossless && f.policy != api.PolicyAvailable:
		return usage("--policy %q: want %s or %s", f.policy, api.PolicyLossless, api.PolicyAvailable)
	case f.all && !f.dryRun:
		return usage("--all is for --dry-run")
	case f.wait <= 0:
		return usage("--wait must be above 0; --no-wait does not wait")
	}
	return nil
}

// switchRequest turns the flags into a request, with indexes for the servers.
func (a *app) switchRequest(ctx context.Context, f startFlags, fromGiven, toGiven bool) (request api.SwitchStartRequest, err error) {
	request = api.SwitchStartRequest{
		HostGroup: f.group, ToIndex: api.AnyIndex, Reason: cmp.Or(f.reason, noReason), Policy: f.policy, AcceptDifferences: f.accept, CloseLockHolders: f.closeLocks,
	}
	if f.failover {
		request.Kind = api.KindFailover
	}
	if f.dryRun {
		request.Reason = cmp.Or(f.reason, "dry run")
	}
	if fromGiven {
		request.FromIndex = new(int)
		*request.FromIndex, err = a.serverIndex(ctx, f.group, "from", f.from)
	}
	if toGiven && err == nil {
		request.ToIndex, err = a.serverIndex(ctx, f.group, "to", f.to)
	}
	return request, err
}

func (a *app) switchStart(ctx context.Context, f startFlags, fromGiven, toGiven bool) error {
	if err := f.check(toGiven); err != nil {
		return err
	}
	request, err := a.switchRequest(ctx, f, fromGiven, toGiven)
	if err != nil {
		return err
	}
	var found *api.SwitchDryRunAnswer
	switch {
	case !toGiven && !f.failover:
		found, err = a.chooseSuccessor(ctx, &request)
	case f.dryRun:
		found, err = a.dryRun(ctx, request)
	case f.failover && f.choose && !fromGiven:
		err = a.aimFailover(ctx, &request)
	}
	if err != nil {
		return err
	}
	if found != nil && (f.dryRun || !found.Would) {
		return a.showDryRun(found, f.all)
	}
	var started api.SwitchStarted
	if err := a.write(ctx, 0, api.SwitchStart, request, &started); err != nil {
		return err
	}
	if f.noWait {
		return a.answer(output{JSON: started, Text: func(t *text) {
			t.Line("switch %s accepted, generation %d; \"zeroctl switch show %s\" shows how it goes", started.ID, started.Generation, started.ID)
		}})
	}
	record, err := a.watchSwitch(ctx, started.ID, f.wait)
	if err != nil {
		return err
	}
	if err = a.switchEnd(record); err == nil && f.choose && !f.failover {
		a.reader().awaitHeartbeats(ctx, request.HostGroup)
	}
	return err
}

// switchEnd shows how a switch ended.
func (a *app) switchEnd(record *api.Switch) error {
	v := output{JSON: map[string]any{"switch": record}, Text: func(t *text) {
		t.Line("")
		if record.State == stateDone {
			t.Marked(good, "%s", verdict(record))
			choiceText(t, record)
			warnOfLoss(t, record)
		} else {
			t.Marked(bad, "Not done: the primary of %s did not move by this switch; it was %s.", record.HostGroup, place(record.FromIndex, record.From))
		}
		t.Line("zeroctl switch show %s has the whole record.", record.ID)
	}}
	if record.State != stateDone {
		v.Err = failed(record.Code, "switch %s of %s was not done: %s", record.ID, record.HostGroup, why(record))
	}
	return a.answer(v)
}

// watchSwitch shows each step and returns the final record. It keeps polling while no keeper answers, because a
// new leader finishes the switch.
func (a *app) watchSwitch(ctx context.Context, id string, wait time.Duration) (*api.Switch, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	shown, silent := 0, false
	for {
		record, err := a.switchRecord(ctx, id)
		switch {
		case ctx.Err() != nil:
			return nil, a.watchEnded(ctx, id, wait)
		case err == nil:
			silent = false
			if shown, err = a.showSteps(record, shown); err != nil {
				return nil, err
			}
			if !record.Open {
				return record, nil
			}
		case !passing(err):
			return nil, fmt.Errorf("switch %s was accepted, but cannot be watched: %w", id, err)
		case !silent:
			silent = true
			fmt.Fprintf(a.streams.Err, "no keeper answers (%s); asking on\n", printable(plainWords(err.Error()), false))
		}
		select {
		case <-ctx.Done():
			return nil, a.watchEnded(ctx, id, wait)
		case <-ticker.C:
		}
	}
}

// watchEnded is why the watching ended before the switch did.
func (a *app) watchEnded(ctx context.Context, id string, wait time.Duration) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return failed(api.Deadline, "switch %s is not over after %s and goes on: \"zeroctl switch show %s\" shows it, \"zeroctl switch abort %s\" stops it", id, wait, id, id)
	}
	return failed(api.Cancelled, "interrupted; switch %s goes on: \"zeroctl switch show %s\" shows it, \"zeroctl switch abort %s\" stops it", id, id, id)
}

// passing reports whether an error may be transient.
func passing(err error) bool {
	return exitOf(err) == ExitUnreachable || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, api.ErrDeadline) || errors.Is(err, api.ErrBusy) || errors.Is(err, api.ErrRateLimited)
}

// showSteps prints the new steps on stdout. With -o json it uses stderr, and only on a terminal.
func (a *app) showSteps(record *api.Switch, shown int) (int, error) {
	out, color := a.streams.Out, a.streams.color(a.streams.OutTTY)
	if a.output == formatJSON {
		if !a.streams.ErrTTY {
			return len(record.Steps), nil
		}
		out, color = a.streams.Err, a.streams.color(true)
	}
	t := newText(out, color)
	if shown == 0 {
		t.Line("switch %s of %s: %s → %s", record.ID, record.HostGroup, place(record.FromIndex, record.From), destination(record))
	}
	for i := shown; i < len(record.Steps); i++ {
		step := record.Steps[i]
		line := step.Time.UTC().Format("15:04:05.000") + gap + step.State
		if step.Note != "" {
			line = pad(line, noteColumn) + gap + step.Note
		}
		t.Line("%s", line)
	}
	if err := t.flush(); err != nil {
		return 0, fmt.Errorf("show the steps: %w", err)
	}
	return max(shown, len(record.Steps)), nil
}
