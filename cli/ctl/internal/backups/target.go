//go:build linux && !portable

package backups

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/literal"
)

// targetFlags gives cmd the flags that choose a restore's target. The returned function reads them.
func targetFlags(a *app.App, cmd *cobra.Command) func() (restore.Target, error) {
	flags := cmd.Flags()
	toTime := flags.String("to-time", "", "stop before this `time`, such as 2026-03-01T14:30:00Z")
	toGTID := flags.String("to-gtid", "", "stop after this `position`, such as 0-1-4711; on MySQL a whole set, or one GTID")
	before := flags.String("before-gtid", "", "stop just before this `transaction`, such as 0-1-4712 or UUID:4712, in all domains")
	asOf := flags.String("as-of", "", "ignore what the group wrote after this `time`, to get behind an earlier restore or a reinstallation")
	from := flags.String("from", "", "`id` of the full backup; by default the newest before the target")
	return func() (t restore.Target, err error) {
		// An empty value, as from an unset variable, must not mean the end of the archive.
		switch byTime, byGTID, byNext := flags.Changed("to-time"), flags.Changed("to-gtid"), flags.Changed("before-gtid"); {
		case byTime && byGTID:
			err = exit.Usagef("give --to-time or --to-gtid, not both")
		case byNext && (byTime || byGTID):
			err = exit.Usagef("give --before-gtid without --to-time and --to-gtid")
		case byTime:
			t.Time, err = parseTargetTime(cmd.Context(), a, "to-time", *toTime)
		case byGTID:
			if t.SetGTID(*toGTID) != nil {
				err = badPosition("to-gtid", *toGTID)
			}
		case byNext:
			if t.SetBefore(*before) != nil {
				err = exit.Usagef("--before-gtid %q: want one domain-server-sequence, such as 0-1-4712, or on MySQL one UUID:number", *before)
			}
		}
		if err == nil && flags.Changed("as-of") {
			t.AsOf, err = parseTargetTime(cmd.Context(), a, "as-of", *asOf)
		}
		t.Backup = *from
		return t, err
	}
}

// parseTargetTime never guesses a zone in silence, because that could restore hours too much. zeroctl's tables and the console
// print UTC without saying so. Only the tables' milliseconds tell such a time from one that a person has typed.
func parseTargetTime(ctx context.Context, a *app.App, flag, typed string) (time.Time, error) {
	t, zoned, err := literal.Time(typed)
	asPrinted := zoned || typed == text.Clock(t)
	if err != nil || t.Unix() <= 0 || !asPrinted && !a.Streams.InTTY {
		return t, exit.Usagef("--%s %q: want a time and a zone, such as '2026-03-01 14:30:00 UTC' or 2026-03-01T15:30:00+01:00", flag, typed)
	}
	whole := t.Truncate(time.Second)
	read := fmt.Sprintf("--%s %q is read as %s UTC", flag, typed, whole.UTC().Format(time.DateTime))
	if !whole.Equal(t) {
		read += ", because binary logs have whole seconds"
	}
	if !zoned && a.Streams.InTTY {
		return whole, input.Confirm(ctx, a, read+". Is that the time?")
	}
	if !zoned || !whole.Equal(t) {
		a.Printer.Warn("%s", read)
	}
	return whole, nil
}

func badPosition(flag, text string) error {
	return exit.Usagef("--%s %q: want one domain-server-sequence for each domain, such as 0-1-4711, or a GTID set of MySQL", flag, text)
}
