//go:build linux && !portable

package backups

import (
	"context"
	"database/sql"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// allowPlainCommand is "zeroctl backup allow-plain".
func allowPlainCommand(a *app.App) *cobra.Command {
	cmd := withStorage(a, &cobra.Command{
		Use: "allow-plain GROUP", Short: "Let agents without recipients upload to a formerly encrypted archive",
		Long: `Once one agent encrypts, the archive refuses agents without --backup-recipients. allow-plain ends
that. Run it when no agent encrypts any more, because such an agent renews the refusal.
Encrypted backups stay encrypted, so keep their private key.`,
		Example: "  zeroctl backup allow-plain orders --storage /mnt/backups",
	}, func(ctx context.Context, archive backup.Archive) error {
		changed, err := crypt.AllowPlain(ctx, archive.Store, archive.Group)
		if err != nil {
			return err
		}
		return a.Printer.Answer(printer.Output{JSON: map[string]bool{"changed": changed}, Text: func(t *text.Writer) {
			if changed {
				t.Line("The archive of %s now takes unencrypted uploads.", archive.Group)
			} else {
				t.Line("Nothing was changed: %s has no archive of %s that demands encryption.", archive.Store, archive.Group)
			}
		}})
	})
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// cleanLoadCommand is "zeroctl backup clean-load".
func cleanLoadCommand(a *app.App) *cobra.Command {
	var as string
	var dryRun bool
	load := newTableRestore(a, new(cobra.Command)) // for its login
	cmd := &cobra.Command{
		Use: "clean-load --as NAME --into HOST:PORT --user ACCOUNT", Short: "Drop what a failed restore of a table or database has left", Args: cobra.NoArgs,
		Long: `Drops the half-loaded tables in the database of --as, and prints each statement. If --as is a
database, it goes too, unless it has a finished table, a view, a routine or an event.
A restore that still loads into that database fails.`,
		Example: "  zeroctl backup clean-load --as shop.invoices_before --into proxy1:4306 --user dba --password-ref '${env:PW}'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			name, err := dump.ParseName(as)
			if err != nil {
				return exit.Usagef("--as %q: %w", as, err)
			}
			visit, err := load.account.at(cmd.Context(), a, "into", load.into)
			if err != nil {
				return err
			}
			statements := []string{}
			err = visit(cmd.Context(), func(to *sql.Conn) error {
				ran, err := dump.Clean(cmd.Context(), to, name, dryRun)
				statements = append(statements, ran...)
				return err
			})
			if err != nil && len(statements) == 0 {
				return err
			}
			return a.Printer.Answer(printer.Output{Err: err, JSON: map[string]any{"statements": statements, "dryRun": dryRun}, Text: func(t *text.Writer) {
				for _, s := range statements {
					t.Line("%s;", s)
				}
				if len(statements) == 0 {
					t.Line("Nothing was changed: the account sees nothing half-loaded in %s.", name.Database)
				} else if dryRun {
					t.Line("Nothing was changed, because of --dry-run.")
				}
			}})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&as, "as", "", "`name` that the restore was to create: DB.TABLE or a database")
	flags.StringVar(&load.into, "into", "", "`host:port` of a proxy or the primary")
	flags.BoolVar(&dryRun, "dry-run", false, "only print the statements")
	flags.AddFlagSet(load.login)
	command.Require(cmd, "as", "into", "user")
	return cmd
}
