//go:build linux && !portable

package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
)

func restoreCommand(a *app.App) *cobra.Command {
	var dir, owner, keyring string
	var onlyRead bool
	var table *tableRestore
	cmd := restoring(a, &cobra.Command{
		Use: "restore GROUP", Short: "Build a data directory, or bring back one table, at a point in time",
		Long: `Builds a data directory on this host from a full backup and the binary logs.
The default target is the end of the archive. The command proves that it has reached
the target, or fails and says how far the archive goes. It needs no keeper.

With --table or --database it prints SQL instead, or loads that SQL with --into.
Neither overwrites anything.

It goes on if the terminal closes, and "zeroctl work" shows the outcome. Ctrl-C cancels it.`,
		Example: `  zeroctl backup restore orders --storage /mnt/backups --dir /srv/restored --to-time 2026-03-01T14:30:00Z
  zeroctl backup restore orders --storage /mnt/backups --dir /srv/restored --to-gtid 0-1-4711
  zeroctl backup restore orders --storage /mnt/backups --table shop.invoices --before-gtid 0-1-4712 > invoices.sql`,
	}, func(ctx context.Context, r restore.Request) (restore.Report, error) {
		if onlyRead {
			r.Archive.Store = readOnly{r.Archive.Store}
		}
		if table.asked() {
			return table.run(ctx, r)
		}
		if dir == "" {
			return restore.Report{}, exit.Usagef("--dir: want an empty or new directory, or give --table or --database")
		}
		uid, gid, err := ownerOf(owner)
		if err != nil {
			return restore.Report{}, exit.BadInputf("--owner: %w", err)
		}
		r.NewTimeline, r.Keyring = true, keyring
		report, err := r.Restore(ctx, dir, uid, gid)
		if err == nil {
			report.Warnings = append(report.Warnings, report.Misplaced(ctx)...)
		}
		return report, err
	}, func(report restore.Report) error {
		if table.asked() {
			return table.show(report)
		}
		return showRestore(a, report)
	})
	table = newTableRestore(a, cmd)
	cmd.Flags().BoolVar(&onlyRead, "read-only", false, "write no hold into the repository, so its retention may delete the backup meanwhile")
	cmd.Flags().StringVar(&dir, "dir", "", "empty or new `directory` for the data")
	cmd.Flags().StringVar(&keyring, "keyring", "", "`file` of component_keyring_file that gets the master keys of encrypted MySQL data; stop its server first")
	cmd.Flags().StringVar(&owner, "owner", "", "`user` that gets the files when root restores; by default mysql")
	return cmd
}

// ownerOf returns -1 for ids that stay as they are.
func ownerOf(name string) (uid, gid int, err error) {
	if os.Geteuid() != 0 {
		if name != "" {
			err = errors.New("only root can give files away")
		}
		return -1, -1, err
	}
	u, err := user.Lookup(cmp.Or(name, "mysql"))
	if err != nil {
		return 0, 0, err
	}
	uid, badUser := strconv.Atoi(u.Uid)
	gid, badGroup := strconv.Atoi(u.Gid)
	return uid, gid, errors.Join(badUser, badGroup)
}

// restoring gives cmd the flags and the progress that a restore and a drill share.
func restoring(a *app.App, cmd *cobra.Command, run func(context.Context, restore.Request) (restore.Report, error), show func(restore.Report) error) *cobra.Command {
	var r restore.Request
	target := targetFlags(a, cmd)
	cmd.Flags().StringArrayVar(&r.Options, "server-option", nil, "`option` for the private server, such as innodb-buffer-pool-size=8G; repeatable")
	cmd.Flags().DurationVar(&r.Patience, "storage-wait", restore.DefaultPatience, "how long to wait for a repository that fails or throttles")
	cmd = onStorage(a, cmd, func(ctx context.Context, archive backup.Archive) (err error) {
		if r.Target, err = target(); err != nil {
			return err
		}
		r.Archive, r.Options = archive, lists.Map(r.Options, func(o string) string { return "--" + strings.TrimPrefix(o, "--") })
		if r.Patience <= 0 {
			return exit.Usagef("--storage-wait %v: want more than 0", r.Patience)
		}
		done := displayRestore(a, &r)
		report, err := run(ctx, r)
		done()
		if err != nil {
			return err
		}
		return show(report)
	})
	return hangup.Outlive(a, cmd)
}

func showRestore(a *app.App, report restore.Report) error {
	return a.Printer.Answer(printer.Output{JSON: report, Text: func(t *text.Writer) { restoreText(t, report) }})
}

func restoreText(t *text.Writer, r restore.Report) {
	fields := []string{"backup", r.Backup + " at " + r.From, "replayed", fmt.Sprint(r.Transactions, " transactions"),
		"position", r.Position, "last write", targetTime(r.LastTime), "proof", r.Proof, "took", view.Millis(1000 * r.Seconds)}
	if len(r.Tables) > 0 {
		var rows int64
		for _, table := range r.Tables {
			rows += table.Rows
		}
		fields = append(fields, "checked", fmt.Sprintf("%d tables, %d rows", len(r.Tables), rows))
		fields = append(fields, comparisonFields(r.Compared)...)
	}
	for _, setting := range r.Settings {
		fields = append(fields, "needs", setting)
	}
	for _, warning := range r.Warnings {
		fields = append(fields, "warning", warning)
	}
	t.Fields(fields...)
}
