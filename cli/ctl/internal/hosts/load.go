package hosts

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/cli/internal/sqlload"
	"github.com/zerokeeper/zero/transport/api"
)

// loadProgressEvery is the time between two lines about a long load.
const loadProgressEvery = 10 * time.Second

// LoadCommand is "zeroctl load".
func LoadCommand(a *app.App) *cobra.Command {
	c := &hostCommand{app: a}
	var o sqlload.Options
	cmd := &cobra.Command{
		Use: "load FILE", Short: "Load an SQL dump of another server", Args: cobra.ExactArgs(1),
		Long: `Run it as root on the primary's host, or in its container. FILE is from mariadb-dump or
mysqldump, plain or gzip, and - is the standard input. The replicas get all that is loaded.

It leaves out the dump's accounts, GTIDs, replication commands, global variables and system
databases, and says so. Scheduled events stay disabled until you enable them. It stops at
the first error, and names the line.

The load of a file goes on if the terminal closes, and "zeroctl work" shows the outcome.`,
		Example: "  zeroctl load all.sql.gz\n  mariadb-dump -h old --single-transaction --routines --events shop | zeroctl load -",
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" {
				return c.load(cmd.Context(), a.Streams.In, o)
			}
			file, err := os.Open(args[0])
			if err != nil {
				return exit.BadInputf("%w", err)
			}
			defer file.Close()
			return c.load(cmd.Context(), file, o)
		},
	}
	cmd.Flags().StringVar(&o.Database, "database", "", "database for a dump without USE (default: the dumped one)")
	cmd.Flags().BoolVar(&o.Replace, "replace", false, "also load into databases that have tables, which the dump may drop")
	cmd.Flags().BoolVar(&o.AcceptReplaced, "accept-replaced", false, "go on when the server stores ? for bytes that the character set lacks")
	cmd.Flags().StringVar(&c.options.Socket, "socket", "", "the server's unix socket, in an installation by hand")
	c.loginFlags(cmd)
	return hangup.Outlive(a, cmd)
}

func (c *hostCommand) load(ctx context.Context, in io.Reader, o sqlload.Options) error {
	if in == c.app.Streams.In && c.app.Streams.InTTY {
		return exit.Usagef("the standard input is a terminal: name a file, or use a pipe, and no -t with kubectl exec")
	}
	admin, err := setup.LocalAdmin(ctx, c.options)
	if err != nil {
		return exit.BadInputf("%w", err)
	}
	said := time.Now()
	o.Progress = func(line int, bytes int64) {
		if time.Since(said) >= loadProgressEvery {
			said = time.Now()
			c.app.Printer.Note("%d MiB, at line %d", bytes>>20, line)
		}
	}
	report, err := admin.Load(ctx, in, o)
	if err != nil && report.Statements == 0 {
		return exit.BadInputf("nothing was loaded: %w", err)
	} else if err != nil {
		return exit.Failedf(api.MySQLQuery, "%w; the load is incomplete, so correct that and repeat it with --replace", err)
	}
	if c.app.Printer.Format == printer.JSON {
		for _, line := range report.Warnings() {
			c.app.Printer.Warn("%s", line)
		}
	}
	return c.app.Printer.Answer(printer.Output{JSON: report, Text: func(t *text.Writer) {
		if len(report.Databases) == 0 {
			t.Line("The file has no database of an application.")
		} else {
			t.Line("Loaded %s, with %d statements.", sqlload.Some(report.Databases), report.Statements)
		}
		for _, line := range report.Lines() {
			t.Line("%s", line)
		}
	}})
}
