//go:build linux && !portable

package backups

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
)

// checksumTime bounds the reading of the primary's checksums.
const checksumTime = 6 * time.Hour

func drillCommand(a *app.App) *cobra.Command {
	var scratch, primary string
	var account serverAccount
	cmd := restoring(a, &cobra.Command{
		Use: "drill GROUP", Short: "Run a restore test in a scratch directory, and check every table",
		Long: `Restores into a temporary directory, checks and counts every table, and removes the
directory. It changes no backup and no running server, and needs no keeper. With
--compare it fails unless the restored rows equal those of the live primary, and exits
with 5 if some could not be compared.`,
		Example: "  zeroctl backup drill orders --storage /mnt/backups",
	}, func(ctx context.Context, r restore.Request) (_ restore.Report, err error) {
		if primary != "" || account != (serverAccount{}) {
			if r.Live, err = liveChecksums(ctx, a, r, primary, account); err != nil {
				return restore.Report{}, err
			}
		}
		return r.Drill(ctx, scratch)
	}, func(report restore.Report) error {
		if err := showRestore(a, report); err != nil || report.Compared == nil || len(report.Compared.Uncompared) == 0 {
			return err
		}
		return &exit.Error{Code: exit.Unhealthy, Err: fmt.Errorf("the restore has worked, but %d of its tables were not compared in full", len(report.Compared.Uncompared))}
	})
	cmd.Flags().StringVar(&scratch, "scratch", "/var/tmp", "`directory` with room for the data and the binary logs")
	cmd.Flags().StringVar(&primary, "compare", "", "compare the rows with those of the primary at this `host:port`")
	account.flags(cmd.Flags(), "compare")
	return cmd
}

func liveChecksums(ctx context.Context, a *app.App, r restore.Request, primary string, account serverAccount) (live *restore.Checksums, _ error) {
	switch t := r.Target; {
	case primary == "" || account.user == "":
		return nil, exit.Usagef("a comparison needs both --compare and --user")
	case !t.Time.IsZero() || !t.AsOf.IsZero() || t.GTIDText()+t.BeforeText() != "":
		return nil, exit.Usagef("--compare restores to the end of the archive, so it takes no target")
	}
	visit, err := account.at(ctx, a, "compare", primary)
	if err != nil {
		return nil, err
	}
	if r.Phase != nil {
		r.Phase("reading the checksums of " + primary)
	}
	err = visit(ctx, func(conn *sql.Conn) (err error) {
		live, err = restore.ReadChecksums(ctx, conn, primary, checksumTime)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("--compare: %w", err)
	}
	return live, nil
}

func comparisonFields(c *restore.Comparison) []string {
	if c == nil {
		return []string{"compared", "no row with the primary's; see --compare"}
	}
	fields := []string{"compared", c.Summary(false)}
	for _, u := range c.Uncompared {
		fields = append(fields, "not compared", u.Table+": "+u.Reason)
	}
	return fields
}
