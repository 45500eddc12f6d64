package users

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func (u *editor) removeCommand() *cobra.Command {
	cmd := u.command(u.remove, &cobra.Command{
		Use: "remove USER", Short: "Remove a user from the proxies",
		Long: `Ends the user's sessions at once, and its logins through the proxies. The account stays on
the servers, unlocked, unless you add --drop-account. No database is dropped.

An entry that only gives options to an existing account, without a password, networks or
require_tls, just goes: that account then logs in as it did before "user add --existing".`,
		Example: "  zeroctl user remove app --drop-account",
	})
	cmd.Flags().BoolVar(&u.dropAccount, "drop-account", false, "also drop the user's accounts and markers on the primary")
	u.GroupFlag(cmd, &u.group)
	configs.YesFlag(cmd, &u.Yes)
	return cmd
}

// removedEntry returns the entry that kept the user out at the latest Live.
func (u *editor) removedEntry() (conf.User, bool) {
	if i := slices.IndexFunc(u.removed, func(o conf.User) bool { return o.Name == u.name }); i >= 0 {
		return u.removed[i], true
	}
	return conf.User{}, false
}

func (u *editor) remove(ctx context.Context, c *conf.Config) error {
	if u.dropAccount {
		return u.removeWithAccount(ctx, c)
	}
	changed, err := u.Apply(ctx, "user remove "+u.name, confedit.DismissUser(u.name))
	if err == nil {
		_, c, err = u.Live(ctx)
	}
	if err != nil {
		return err
	}
	const stays = " An account of that name stays on the servers; --drop-account drops it."
	if _, refused := u.removedEntry(); refused {
		return u.Report(changed, "The proxies refuse user "+u.name+" until `zeroctl user add` admits it again."+stays)
	}
	return u.Report(changed, "The proxies have no user "+u.name+"."+stays+unlistedNote(c))
}

// removeWithAccount keeps the name out until its account is gone, so that a failure admits nobody.
func (u *editor) removeWithAccount(ctx context.Context, c *conf.Config) (err error) {
	entry, removed := u.removedEntry()
	if u.group = cmp.Or(u.group, entry.HostGroup); removed && u.group != entry.HostGroup {
		return exit.BadInputf("user %s was removed from host group %s: drop its account there first", u.name, entry.HostGroup)
	}
	if u.group, err = configs.ChosenGroup(c, u.group); err == nil {
		err = u.sole(c)
	}
	if _, known := c.User(u.name); err == nil && !known && !removed && !u.Yes {
		err = exit.Usagef("the proxies have no user %s: add --yes to drop an account of that name all the same", u.name)
	}
	if err != nil {
		return err
	}
	if err := u.needMain(ctx, "leave --drop-account out"); err != nil {
		return err
	}
	comment := "user remove " + u.name + " --drop-account"
	changed, err := u.Apply(ctx, comment, confedit.DismissUser(u.name))
	if err != nil {
		return err
	}
	hosts, err := u.change(ctx, api.AccountRequest{Action: api.AccountDrop})
	if err != nil {
		return fmt.Errorf("user %s is removed from the proxies, but its account may remain: %w", u.name, err)
	}
	if err := u.forgetUnfinished(ctx); err != nil {
		return err
	}
	u.Yes = true // no account is left that this could admit
	freed, err := u.Apply(ctx, comment, confedit.ForgetRemoved(u.name))
	if err != nil {
		return fmt.Errorf("the account %s is dropped, but the proxies would refuse a new one of that name, so repeat the command: %w", u.name, err)
	}
	return u.Report(changed || freed || len(hosts) > 0, fmt.Sprintf("Host group %s has no user and no account %s. Its databases stay.", u.group, u.name))
}
