package hosts

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/internal/containers"
	"github.com/zerokeeper/zero/transport/api"
)

// ContainersCommand is "zeroctl containers".
func ContainersCommand(a *app.App) *cobra.Command {
	return command.Parent("containers", "Set up a fleet whose daemons run in containers",
		containerSecretsCommand(a), containerApplyCommand(a), containerSeedCommand(a), containerRolloutCommand(a))
}

func containerSecretsCommand(a *app.App) *cobra.Command {
	var (
		c         containers.Choices
		dir, name string
	)
	cmd := &cobra.Command{
		Use: "secrets", Short: "Create a fleet's join files and passwords, unless they exist", Args: cobra.NoArgs,
		Long: `Creates two sets of files. "fleet" has the CA, the join files, two identities and zero's
passwords. "app" has what the application needs to connect. The command needs no keeper,
and never changes a set that exists.`,
		Example: "  zeroctl containers secrets --dir secrets --database shop",
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			var store containers.Store = containers.Directory(dir)
			switch {
			case (dir == "") == (name == ""):
				return exit.Usagef("give either --dir or --kubernetes")
			case c.Flavor != api.FlavorMariaDB && c.Flavor != api.FlavorMySQL:
				return exit.Usagef("--flavor %q: want %s or %s", c.Flavor, api.FlavorMariaDB, api.FlavorMySQL)
			case !users.PlainName.MatchString(c.User) || !users.PlainName.MatchString(c.Database):
				return exit.Usagef("--user and --database: want 1 to 64 letters, digits, _ and -")
			case c.Host == "" || c.Port == 0:
				return exit.Usagef("--host and --port: want the address at which applications reach the proxies")
			case name != "":
				if store, err = containers.InPod(cmd.Context(), name, containers.AccountParent, a.Streams.LookupEnv); err != nil {
					return exit.BadInputf("--kubernetes: %w", err)
				}
			}
			outcomes, err := containers.Ensure(cmd.Context(), store, c)
			if errors.Is(err, containers.ErrRefused) {
				return exit.BadInputf("%w", err)
			} else if err != nil {
				return exit.Failedf(api.Common, "%w", err) // advice about keepers would mislead
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"secrets": outcomes}, Text: func(t *text.Writer) {
				for _, o := range outcomes {
					if o.Created {
						t.Line("Created %s. Keep a copy in a safe place.", o.Place)
					} else {
						t.Line("%s exists, and stays as it is.", o.Place)
					}
				}
			}})
		},
	}
	f := cmd.Flags()
	f.StringVar(&dir, "dir", "", "write the sets below this `directory`")
	f.StringVar(&name, "kubernetes", "", "in a pod: create the Secrets `NAME`-fleet and NAME-app instead")
	f.StringVar(&c.Flavor, "flavor", api.FlavorMariaDB, "mariadb or mysql")
	f.StringVar(&c.Host, "host", "127.0.0.1", "host at which applications reach the proxies")
	f.Uint16Var(&c.Port, "port", 3306, "`port` of that host")
	f.StringVar(&c.User, "user", "app", "the application's account")
	f.StringVar(&c.Database, "database", "app", "the application's database")
	f.BoolVar(&c.OnlyFleet, "only-fleet", false, `leave out the set "app", because you provide it`)
	return cmd
}
