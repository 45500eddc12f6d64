package users

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/site"
)

func (u *editor) replayCommand() *cobra.Command {
	var off, printSQL bool
	var hosts []string
	cmd := &cobra.Command{
		Use: "replay [USER...]", Short: "Let the transactions of users survive a failover",
		Long: `Creates and grants each user's table of markers on the primary, and then sets the option replay.
Without a name, it does so for every user that has the option. A second run repairs what is missing.

If the primary's agent manages no accounts, run the output of --print-sql on the primary, and
then add --existing.`,
		Example: "  zeroctl user replay app\n  zeroctl user replay app --off",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			switch {
			case off && len(names) == 0:
				return exit.Usagef("--off needs the names of the users")
			case printSQL && (off || u.existing), !printSQL && cmd.Flags().Changed("host"):
				return exit.Usagef("--host needs --print-sql, which takes neither --off nor --existing")
			}
			users, err := u.replayUsers(cmd.Context(), names)
			if err != nil {
				return err
			}
			if printSQL {
				return u.printMarkers(cmd.Context(), users, hosts)
			}
			return u.setReplay(cmd.Context(), users, !off)
		},
	}
	cmd.Flags().BoolVar(&off, "off", false, "remove the option; the tables stay")
	cmd.Flags().BoolVar(&printSQL, "print-sql", false, "change nothing, and print the SQL for the primary")
	cmd.Flags().StringSliceVar(&hosts, "host", []string{"%"}, "hosts of the accounts, for --print-sql")
	cmd.Flags().BoolVar(&u.existing, "existing", false, "only set the option, because the tables exist")
	return configs.ClusterFlag(cmd, &u.Flags)
}

// replayUsers returns the named users, or else those with the key.
func (u *editor) replayUsers(ctx context.Context, names []string) ([]conf.User, error) {
	_, c, err := u.Live(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if _, known := c.User(name); !known {
			return nil, exit.Failedf(api.KeyMissing, "the proxies have no user %s: `zeroctl user add --replay` adds one, with --existing for an account of the servers", name)
		}
	}
	users := slices.DeleteFunc(slices.Clone(c.Users), func(o conf.User) bool {
		return !slices.Contains(names, o.Name) && (len(names) > 0 || !o.Replay)
	})
	if len(users) == 0 {
		return nil, exit.Usagef("no user has replay yet: name one of `zeroctl user list`")
	}
	return users, nil
}

// setReplay creates the tables first, because the proxies use them as soon as they have the key.
func (u *editor) setReplay(ctx context.Context, users []conf.User, on bool) error {
	names := lists.Map(users, func(o conf.User) string { return o.Name })
	comment, edit := "user replay "+names[0], confedit.SetReplay(names, on)
	who := "user " + names[0]
	if len(names) > 1 {
		comment, who = fmt.Sprintf("%s and %d more", comment, len(names)-1), fmt.Sprint(len(names), " users")
	}
	if !on {
		return u.Run(ctx, comment+" --off", edit, "Replay is off for "+who+".")
	}
	if u.existing {
		return u.Run(ctx, comment, edit, "Replay is on for "+who+". `zeroctl status` warns if it cannot work.")
	}
	for _, user := range users {
		if err := u.createMarkers(ctx, user); err != nil {
			return err
		}
	}
	if _, err := u.Apply(ctx, comment, edit); err != nil {
		return err
	}
	return u.Report(true, "Replay is on for "+who+", and the primary has the markers.")
}

func (u *editor) createMarkers(ctx context.Context, user conf.User) error {
	request := api.AccountRequest{Action: api.AccountReplay, HostGroup: user.HostGroup, User: user.BackendUser}
	if err := u.App.Conn.Write(ctx, configs.PushWait, api.AccountChange, request, new(api.AccountAnswer)); slices.Contains([]api.Code{api.Conflict, api.NotWritable}, exit.APICode(err)) {
		return err // a filter or a standby, for which SQL by hand is no remedy
	} else if err != nil {
		return fmt.Errorf("create the markers of user %s: %w; without the agent, run the output of `zeroctl user replay %[1]s --print-sql` "+
			"on the primary, and then `zeroctl user replay %[1]s --existing`", user.Name, err)
	}
	readers, err := u.binlogReaders(ctx, user.HostGroup)
	for _, reader := range readers {
		request.Action, request.User = api.AccountBinlog, reader
		if err := u.App.Conn.Write(ctx, configs.PushWait, api.AccountChange, request, new(api.AccountAnswer)); err != nil {
			u.App.Printer.Warn("the change feed of account %s may stop at the markers: grant it SELECT on %s.*, because the agent could not (%v)", reader, markers.Database, err)
		}
	}
	return err
}

// binlogReaders returns the accounts of a host group's users with the key read_binlog.
func (u *editor) binlogReaders(ctx context.Context, group string) (accounts []string, _ error) {
	_, c, err := u.Live(ctx)
	if err != nil {
		return nil, err
	}
	for _, user := range c.Users {
		if user.ReadBinlog && user.HostGroup == group && !site.IsUser(user.Name) { // that one may read everything
			accounts = append(accounts, user.BackendUser)
		}
	}
	return accounts, nil
}

// addReplay is the last step of user add. With --existing the primary may have no agent yet.
func (u *editor) addReplay(ctx context.Context, user conf.User) error {
	if u.standby {
		u.App.Printer.Note("A standby gets its markers from `zeroctl user replay %s` at the main site, or with its promotion after a migration.", u.name)
	} else if err := u.createMarkers(ctx, user); err != nil {
		if !u.existing && u.proxyRef == "" || exit.APICode(err) == api.Conflict {
			return err
		}
		u.App.Printer.Warn("%v. `zeroctl setup --arm` creates them too", err)
	}
	_, err := u.Apply(ctx, "user add "+u.name+" --replay", confedit.SetReplay([]string{u.name}, true))
	return err
}

func (u *editor) printMarkers(ctx context.Context, users []conf.User, hosts []string) error {
	var statements []string
	for _, user := range users {
		if user.HostGroup != users[0].HostGroup {
			return exit.Usagef("the users belong to the host groups %s and %s: name those of one primary", users[0].HostGroup, user.HostGroup)
		}
		statements = slices.Concat(markers.Grants(user.BackendUser, hosts...), statements, markers.Objects(user.BackendUser))
	}
	readers, err := u.binlogReaders(ctx, users[0].HostGroup)
	if err != nil {
		return err
	}
	// These come last, because a reader's account may have other hosts. A replica that filters databases may lack it.
	if len(readers) > 0 {
		statements = append(statements, "USE mysql")
	}
	for _, reader := range readers {
		for _, host := range hosts {
			statements = append(statements, markers.ReaderGrant(reader, host))
		}
	}
	return u.App.Printer.Answer(printer.Output{JSON: map[string]any{"statements": statements}, Text: func(t *text.Writer) {
		for _, statement := range statements {
			t.Line("%s;", statement)
		}
	}})
}
