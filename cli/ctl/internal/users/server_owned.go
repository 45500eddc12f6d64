package users

import (
	"context"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// serverOwned reports whether user add leaves the password to the servers.
func (u *editor) serverOwned(c *conf.Config, given string) bool {
	if user, known := c.User(u.name); known {
		return user.ServerOwned
	}
	g, ok := c.HostGroup(u.group)
	return ok && g.ServerAccounts && u.existing && given == "" && u.proxyRef == ""
}

// addServerOwned gives an account of the servers an entry without a password.
func (u *editor) addServerOwned(ctx context.Context, c *conf.Config, given string) error {
	if given != "" || u.proxyRef != "" {
		return exit.BadInputf("the servers check the password of user %s: to configure one, first run `zeroctl user remove %[1]s`", u.name)
	}
	if err := u.grantChecks(ctx); err != nil {
		if exit.APICode(err) == api.KeyMissing {
			return exit.BadInputf("%v: create it with SQL, or leave --existing out", err)
		}
		u.App.Printer.Warn(lacksChecks, err)
	}
	if _, err := u.Apply(ctx, "user add "+u.name, confedit.AddUser(u.name, u.group, "")); err != nil {
		return err
	}
	user := conf.User{Name: u.name, BackendUser: u.name, HostGroup: u.group, ServerOwned: true}
	return u.addKeys(ctx, user, u.logIn(ctx, c, &user, ""), "User "+u.name+" has an entry, and the servers check its password.")
}

// unlistedNote is a sentence about the accounts that need no entry, or "". It begins with a space.
func unlistedNote(c *conf.Config) string {
	for i := range c.HostGroups {
		if c.HostGroups[i].ServerAccounts {
			return " With server_accounts, the servers' accounts also log in without an entry."
		}
	}
	return ""
}
