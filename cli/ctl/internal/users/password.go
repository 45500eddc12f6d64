package users

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func (u *editor) passwordCommand() *cobra.Command {
	cmd := u.command(u.changePassword, &cobra.Command{
		Use: "password USER", Short: "Change a user's password without failed logins",
		Long: `Generates and prints a new password. The proxies then accept both the old and the new one.
Once the applications have the new one, --finish sets it on the primary and ends the old
one. Open sessions continue.`,
		Example: "  zeroctl user password app\n  zeroctl user password app --finish",
	})
	cmd.Flags().BoolVar(&u.finish, "finish", false, "end the old password")
	cmd.Flags().BoolVar(&u.now, "now", false, "take both steps at once")
	cmd.Flags().BoolVar(&u.existing, "existing", false, "leave the account alone, because you set its password with SQL")
	u.passwordFlags(cmd)
	return cmd
}

func (u *editor) changePassword(ctx context.Context, c *conf.Config) error {
	user, ok := c.User(u.name)
	switch {
	case !ok && unlistedNote(c) != "":
		return exit.BadInputf("cluster %s has no user %q: `zeroctl user list` shows them; for an account without an entry, run ALTER USER on the primary", c.Name, u.name)
	case !ok:
		return exit.BadInputf("cluster %s has no user %q: `zeroctl user list` shows them", c.Name, u.name)
	case user.ServerOwned:
		return exit.BadInputf("the servers own the password of user %s: change it with ALTER USER on the primary", u.name)
	case user.Listed || user.PasswordHashed:
		return exit.BadInputf("user %s has names or password_hashed: change its password in the proxies' files", u.name)
	case u.finish && (u.now || u.stdin || u.passwordRef != ""):
		return exit.Usagef("--finish takes the password of the first step: use --now for both steps")
	}
	alter := !u.existing && !user.Mapped
	if err := u.sole(c); alter && err != nil {
		return err
	}
	if alter {
		if err := u.needMain(ctx, "add --existing"); err != nil {
			return err
		}
	}
	given, err := u.given(ctx, u.existing && !u.finish)
	if err != nil {
		return err
	}
	next, password, err := u.nextPassword(ctx, user, given)
	if err != nil {
		return err
	}
	if next == "" {
		return u.Report(false, fmt.Sprintf("No change of the password of user %s is open.", u.name))
	}
	u.Yes = true // replacing the password is what the operator has asked for
	// Each step refuses to overwrite another operator's change of the same user.
	first, second := user.Password, user.SecondPassword
	set := func(toFirst, toSecond conf.Ref) error {
		_, err := u.Apply(ctx, "user password "+u.name, func(text string) (string, error) {
			edited, err := confedit.SetPasswords(u.name, string(toFirst), string(toSecond))(text)
			if err == nil && edited != text && !hasPasswords(text, u.name, first, second) {
				err = fmt.Errorf("another push has changed the password of user %s meanwhile: see `zeroctl config list`", u.name)
			}
			return edited, err
		})
		first, second = toFirst, toSecond
		return err
	}
	final := u.finish || u.now
	if (alter || !final) && next != user.Password {
		err = set(user.Password, next)
	}
	if err == nil && alter && final {
		_, err = u.change(ctx, api.AccountRequest{Action: api.AccountPassword, Password: password})
	}
	if err == nil && final {
		err = set(next, "")
	}
	if err != nil {
		return err
	}
	result := u.logIn(ctx, c, user, password)
	if !alter && final && result.refused() {
		return errors.Join(exit.BadInputf("the password was not changed, because the account lacks the new one: %v", result.err), set(user.Password, user.SecondPassword))
	}
	if given == "" && !u.finish {
		result.Password = password
	}
	if final {
		return u.show(result, fmt.Sprintf("User %s has only the new password.", u.name))
	}
	finish := "zeroctl user password " + u.name + " --finish"
	if u.existing {
		finish += " --existing"
	}
	if u.followed {
		return u.show(result, fmt.Sprintf("This site's proxies accept both passwords. Give the applications the new one, and then run `%s`. "+
			"Until then the standby accepts only the old one, and refuses a planned move.", finish))
	}
	return u.show(result, fmt.Sprintf("The proxies accept both passwords. Give the applications the new one, and then run `%s`.", finish))
}

// nextPassword returns the password of the open change, or stores a new one. The reference is empty if nothing is to do.
func (u *editor) nextPassword(ctx context.Context, user *conf.User, given string) (conf.Ref, string, error) {
	if !u.existing || !u.now { // those two also replace a password that cannot be read
		switch open, err := u.stored(ctx, user.SecondPassword); {
		case err != nil:
			return "", "", err
		case open != "" && (given == "" || given == open):
			return user.SecondPassword, open, nil
		case open == "" && user.SecondPassword != "" && !u.now:
			return "", "", exit.BadInputf("user %s has its second password in %s: change it there, or end both passwords with --now", u.name, user.SecondPassword)
		case open != "" && !u.now:
			return "", "", exit.BadInputf("a change to another password is open, which applications may use: end it with --finish, or end both passwords with --now")
		case u.finish:
			return "", "", nil
		}
	}
	if current, err := u.stored(ctx, user.Password); err == nil && given != "" && given == current {
		if !u.now {
			return "", "", nil
		}
		return user.Password, current, nil
	}
	ref, err := u.store(ctx, given)
	if err != nil {
		return "", "", err
	}
	password, err := u.stored(ctx, conf.Ref(ref))
	return conf.Ref(ref), password, err
}

func hasPasswords(text, name string, first, second conf.Ref) bool {
	c, err := conf.Parse([]byte(text), conf.Options{Dev: true})
	if err != nil {
		return false
	}
	user, ok := c.User(name)
	return ok && user.Password == first && user.SecondPassword == second
}
