//go:build linux && !portable

package backups

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
)

// scopeFlags gives "backup verify" the flags that narrow it, and returns their reader.
func scopeFlags(a *app.App, cmd *cobra.Command) func() (restore.Scope, error) {
	cmd.Flags().String("since", "", "read only what was uploaded from this `time` on, such as 2026-03-01T14:30:00Z, or this long ago, such as 25h")
	cmd.Flags().String("until", "", "read only what was uploaded before this `time`, or this long ago")
	only := cmd.Flags().String("only", "", "read only this `kind`: backups or binlogs")
	return func() (s restore.Scope, err error) {
		if s.Since, err = timeOrAge(a, cmd, "since"); err != nil {
			return s, err
		}
		if s.Until, err = timeOrAge(a, cmd, "until"); err != nil {
			return s, err
		}
		if !s.Until.IsZero() && !s.Since.Before(s.Until) {
			return s, exit.Usagef("--since must precede --until")
		}
		if s.NoBackups, s.NoBinlogs = *only == "binlogs", *only == "backups"; cmd.Flags().Changed("only") && !s.NoBackups && !s.NoBinlogs {
			return s, exit.Usagef("--only %q: want backups or binlogs", *only)
		}
		return s, nil
	}
}
