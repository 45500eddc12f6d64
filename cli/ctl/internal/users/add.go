package users

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// UnfinishedSuffix ends the name of the secret that holds a new account's password until the configuration has the user. With it a
// second run, or one on another host, knows the account as its own.
const UnfinishedSuffix = "unfinished"

func (u *editor) addCommand() *cobra.Command {
	cmd := u.command(u.add, &cobra.Command{
		Use: "add USER", Short: "Give an application an account, and print how to connect",
		Long: `Creates the database and the account on the primary, with a generated password and all
privileges on that database. It then adds the user to the configuration, and logs in through
each proxy. The keepers carry the password to the proxies, also to later ones.

An account that exists is adopted: the command asks for its password, and changes neither
that nor its rights on your data. A second run prints the same again. With --database,
it also creates the account anew if the primary has lost it.

With server_accounts, an existing account logs in without this command. --existing then needs
no password, and adds an entry for options such as replay.`,
		Example: "  zeroctl user add app --database shop\n  zeroctl user add legacy --existing --replay",
	})
	cmd.Flags().StringVar(&u.database, "database", "", "database of the application; it is created with a new account")
	cmd.Flags().StringVar(&u.host, "host", "%", "host of a new account, which must match the proxies' addresses")
	cmd.Flags().BoolVar(&u.existing, "existing", false, "create no account, so that the primary needs no agent")
	cmd.Flags().StringVar(&u.proxyRef, "proxy-password-ref", "", "`reference` that each proxy resolves itself, where the keepers carry no secrets; implies --existing")
	cmd.Flags().BoolVar(&u.replay, "replay", false, "let the user's transactions survive a failover, as user replay does")
	cmd.Flags().BoolVar(&u.readBinlog, "read-binlog", false, "let the user read the binary log through the proxies, with the rows of every database")
	u.GroupFlag(cmd, &u.group)
	u.passwordFlags(cmd)
	return cmd
}

func (u *editor) add(ctx context.Context, c *conf.Config) (err error) {
	if u.group, err = configs.ChosenGroup(c, u.group); err != nil {
		return err
	}
	if err := u.readRole(ctx); err != nil {
		return err
	}
	if _, known := c.User(u.name); u.standby && !known && !u.existing && u.proxyRef == "" {
		return u.notMain("add --existing")
	}
	given, err := u.given(ctx, false)
	if err != nil {
		return err
	}
	if u.serverOwned(c, given) {
		return u.addServerOwned(ctx, c, given)
	}
	undo := confedit.RemoveUser(u.name)
	if _, was := u.removedEntry(); was {
		undo = confedit.DismissUser(u.name)
	}
	origin, err := u.configure(ctx, &given)
	if err != nil {
		return err
	}
	if _, c, err = u.Live(ctx); err != nil {
		return err
	}
	user, ok := c.User(u.name)
	if !ok {
		return exit.Failedf(api.Conflict, "another push has removed user %s meanwhile: see `zeroctl config list`", u.name)
	}
	password, err := u.stored(ctx, user.Password)
	switch {
	case err != nil:
		return err
	case given != "" && password != "" && given != password:
		return exit.BadInputf("user %s has another password: `zeroctl user password %[1]s` changes it, with --existing only in the proxies", u.name)
	}
	result := u.logIn(ctx, c, user, cmp.Or(password, given))
	if origin == userAdopted && result.refused() {
		u.Yes = true
		_, err := u.Apply(ctx, "user add "+u.name+" is undone", undo)
		return errors.Join(exit.BadInputf("user %s was not added; check its password, its database, and that its host matches the proxies: %v", u.name, result.err), err)
	}
	if origin == userKnown && u.database != "" && result.refused() {
		switch created, err := u.recreateAccount(ctx, c, *user, password); {
		case err != nil:
			result.err = errors.Join(result.err, err)
		case created:
			origin, result = userRecreated, u.logIn(ctx, c, user, password)
		default:
			result.err = fmt.Errorf("%w; user add changes no existing account, so run CREATE DATABASE and GRANT for %s on the primary", result.err, u.database)
		}
	}
	if password != "" {
		if err := u.forgetUnfinished(ctx); err != nil {
			return err
		}
	}
	if origin != userCreated && password != "" && !user.Mapped && result.err == nil {
		if err := u.grantChecks(ctx); err != nil {
			u.App.Printer.Warn(lacksChecks, err)
		}
	}
	if given == "" {
		result.Password = password
	}
	state := "User " + u.name + " " + string(origin) + "."
	if origin == userCreated && u.database == "" && !u.readBinlog {
		state += " The account has no privileges yet: GRANT them on the primary."
	}
	return u.addKeys(ctx, *user, result, state)
}

const lacksChecks = "the account may lack EXECUTE on zero_checks, with which proxies check its sessions: `zeroctl setup --arm` grants it, or this command when the primary has its agent (%v)"

// addKeys carries out --replay and --read-binlog, and prints the result.
func (u *editor) addKeys(ctx context.Context, user conf.User, result userResult, state string) error {
	if u.replay {
		if err := u.addReplay(ctx, user); err != nil {
			result.err = errors.Join(result.err, err) // the operator still needs the password
		} else {
			state += " Replay is on."
		}
	}
	if u.readBinlog {
		if err := u.addReadBinlog(ctx, user); err != nil {
			result.err = errors.Join(result.err, err)
		} else {
			state += " It may read the binary log."
		}
	}
	return u.show(result, state+u.standbyLacks(user))
}

// userOrigin says what user add has done.
type userOrigin string

const (
	userCreated   userOrigin = "was added with a new account"
	userAdopted   userOrigin = "was added with its existing account"
	userKnown     userOrigin = "exists already"
	userRecreated userOrigin = "had lost its account, and has a new one with the same password"
)

// configure makes sure that the account and the user exist. The account comes first, because the proxies test a new user at once.
func (u *editor) configure(ctx context.Context, given *string) (origin userOrigin, err error) {
	// A name that the configuration cannot hold must leave no account behind.
	exists := func() (bool, error) {
		live, _, err := u.Live(ctx)
		if err != nil {
			return false, err
		}
		text, err := confedit.AddUser(u.name, u.group, proxysecrets.Ref(UnfinishedSuffix))(live.Content)
		if err != nil {
			return false, exit.BadInputf("%w", err)
		}
		return text == live.Content, nil
	}
	if done, err := exists(); done || err != nil {
		return userKnown, err
	}
	ref, password := u.proxyRef, ""
	if !u.existing && ref == "" {
		if password, err = u.createAccount(ctx, *given); err != nil {
			return "", err
		}
		if done, err := exists(); done || err != nil { // another run may have finished meanwhile
			return userKnown, err
		}
	}
	origin = userCreated
	if password == "" {
		origin = userAdopted
	}
	if password+*given+ref == "" {
		if *given, err = u.given(ctx, true); err != nil {
			return "", err
		}
	}
	if ref == "" {
		if ref, err = u.store(ctx, cmp.Or(password, *given)); err != nil {
			return "", fmt.Errorf("store the password: %w; --proxy-password-ref names a file on the proxies' hosts instead", err)
		}
	} else if conf.Ref(ref).Literal() {
		return "", exit.Usagef("--proxy-password-ref: want ${file:/path} or ${env:NAME}")
	}
	changed, err := u.Apply(ctx, "user add "+u.name, confedit.AddUser(u.name, u.group, ref))
	if !changed {
		origin = userKnown
	}
	return origin, err
}

// createAccount returns the password of the account that it has made or completed, and "" if somebody else made the account.
func (u *editor) createAccount(ctx context.Context, given string) (string, error) {
	var account api.AccountAnswer
	if err := u.App.Conn.Read(ctx, api.AccountShow, api.AccountRequest{HostGroup: u.group, User: u.name, Host: u.host, Database: u.database}, &account); err != nil {
		if exit.APICode(err) == api.BadRequest {
			return "", err
		}
		return "", fmt.Errorf("ask the primary's agent: %w; without the agent, create the account with SQL and add --existing", err)
	}
	secret := api.Secret{Name: u.unfinishedName()}
	err := u.App.Conn.Read(ctx, api.SecretGet, api.SecretRequest{Name: secret.Name}, &secret)
	if err != nil && exit.APICode(err) != api.KeyMissing {
		return "", err
	}
	resumed := err == nil && cmp.Or(given, secret.Value) == secret.Value
	if len(account.Hosts) > 0 && !resumed {
		return "", nil
	}
	if err == nil && !resumed {
		if err := u.forgetUnfinished(ctx); err != nil {
			return "", err
		}
	}
	if err := u.App.Conn.Write(ctx, 0, api.SecretCreate, api.Secret{Name: secret.Name, Value: given}, &secret); err != nil {
		return "", err
	}
	_, err = u.change(ctx, api.AccountRequest{Action: api.AccountCreate, Host: u.host, Database: u.database, Password: secret.Value})
	if err != nil && exit.APICode(err) == api.MySQLQuery {
		// The server has refused, perhaps the password. An account that is now made with SQL must not pass for this command's.
		if u.App.Conn.Read(ctx, api.AccountShow, api.AccountRequest{HostGroup: u.group, User: u.name}, &account) == nil && len(account.Hosts) == 0 {
			err = errors.Join(err, u.forgetUnfinished(ctx))
		}
	}
	return secret.Value, err
}

func (u *editor) unfinishedName() string { return u.secretName(UnfinishedSuffix) }

func (u *editor) forgetUnfinished(ctx context.Context) error {
	return u.App.Conn.Write(ctx, 0, api.SecretDelete, api.SecretRequest{Name: u.unfinishedName()}, nil)
}
