package users

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
)

// RepairAccountsCommand is "zeroctl repair accounts".
func RepairAccountsCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "accounts GROUP", Short: "Bring back the accounts that a loaded dump has replaced", Args: command.OneName,
		Long: `A server enforces its former accounts until FLUSH PRIVILEGES or a restart. The primary's agent
writes them back into the grant tables, with their passwords and privileges, and the replicas
follow. The dump's other accounts become active. Run it when the load has ended.

The command names each user of the proxies whose account the primary has lost already, and
then exits with 5.`,
		Example: "  zeroctl repair accounts orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			u := &editor{Editor: configs.Editor{App: a}, group: args[0]}
			return u.repairAccounts(cmd.Context())
		},
	}
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func (u *editor) repairAccounts(ctx context.Context) error {
	groups, err := lookup.Groups(ctx, u.App, u.group)
	if err != nil || len(groups) == 0 {
		return cmp.Or(err, lookup.NoSuchGroup(u.group))
	}
	u.Cluster = groups[0].Cluster
	_, c, err := u.Live(ctx)
	if err != nil {
		return err
	}
	if err := u.restoreAccounts(ctx, c); err != nil {
		return err
	}
	lost, remedies := []string{}, []string{}
	var failures error
	for _, user := range c.Users {
		if user.HostGroup != u.group {
			continue
		}
		remedy, err := u.completeAccount(ctx, c, user)
		failures = errors.Join(failures, err)
		if remedy != "" {
			lost, remedies = append(lost, user.Name), append(remedies, remedy)
		}
	}
	if failures == nil && len(lost) > 0 {
		failures = exit.Unhealthyf("these users cannot log in yet: %s", strings.Join(lost, ", "))
	}
	return u.App.Printer.Answer(printer.Output{JSON: map[string]any{"hostGroup": u.group, "lockedOut": lost}, Err: failures, Text: func(t *text.Writer) {
		t.Line("The grant tables of host group %s have the accounts that its primary knew.", u.group)
		for _, remedy := range slices.Compact(remedies) {
			t.Line("%s", remedy)
		}
	}})
}

// restoreAccounts makes the accounts of all servers those that the primary enforces.
func (u *editor) restoreAccounts(ctx context.Context, c *conf.Config) error {
	g, ok := c.HostGroup(u.group)
	if !ok {
		return lookup.NoSuchGroup(u.group)
	}
	request := api.AccountRequest{Action: api.AccountRestore, HostGroup: g.Name, User: g.User}
	if err := u.App.Conn.Write(ctx, configs.PushWait, api.AccountChange, request, new(api.AccountAnswer)); err != nil {
		return fmt.Errorf("restore the accounts of host group %s: %w; if a server refuses its agent, first run `zeroctl repair lockout` on its host, "+
			"or restart its container (see docs/start/migrating.md#after-the-lock-out)", g.Name, err)
	}
	return nil
}

// completeAccount gives a user's account the routines of replay again. If the user cannot log in, it says what to do.
func (u *editor) completeAccount(ctx context.Context, c *conf.Config, user conf.User) (remedy string, _ error) {
	gone, err := u.accountGone(ctx, user)
	switch {
	case err != nil && exit.APICode(err) == api.BadRequest: // an administrator's account, which agents do not show
		return "", nil
	case err != nil:
		return "", err
	case gone && recreatable(user):
		add := finding.Zeroctl("user", "add", user.Name, "--database", "DATABASE").Shell
		return fmt.Sprintf("The account %s is lost. `%s` creates it with its former password.", user.Name, add), nil
	case gone:
		return fmt.Sprintf("The account %s is lost. Run its CREATE USER and GRANT on the primary, and then this command again.", user.BackendUser), nil
	case user.Replay:
		if err := u.createMarkers(ctx, user); err != nil {
			return "", err
		}
	}
	if !recreatable(user) {
		return "", nil
	}
	password, err := u.stored(ctx, user.Password)
	u.name = user.Name
	if err != nil || !u.logIn(ctx, c, &user, password).refused() {
		return "", err
	}
	secret, _ := proxysecrets.NameIn(string(user.Password))
	return fmt.Sprintf("The account %s refuses the proxies. If it has the dump's password, `%s | %s` sets the former one.", user.Name,
		finding.Zeroctl("secret", "show", secret).Shell, finding.Zeroctl("user", "password", user.Name, "--now", "--password-stdin").Shell), nil
}

func (u *editor) accountGone(ctx context.Context, user conf.User) (bool, error) {
	var account api.AccountAnswer
	err := u.App.Conn.Read(ctx, api.AccountShow, api.AccountRequest{HostGroup: user.HostGroup, User: user.BackendUser}, &account)
	return err == nil && len(account.Hosts) == 0, err
}

// recreatable reports whether the keepers carry the password of the user's account.
func recreatable(user conf.User) bool {
	_, carried := proxysecrets.NameIn(string(user.Password))
	return carried && !user.Mapped
}

// recreateAccount creates the account of a configured user if the primary has lost it, and reports whether it did.
func (u *editor) recreateAccount(ctx context.Context, c *conf.Config, user conf.User, password string) (bool, error) {
	if u.existing || !recreatable(user) {
		return false, nil
	}
	if gone, err := u.accountGone(ctx, user); !gone {
		return false, err
	}
	// After a loaded dump, a replica may still have the account in its memory, and CREATE USER would stop it.
	if err := u.restoreAccounts(ctx, c); err != nil {
		return false, err
	}
	u.replay, u.readBinlog = u.replay || user.Replay, u.readBinlog || user.ReadBinlog
	_, err := u.change(ctx, api.AccountRequest{Action: api.AccountCreate, Host: u.host, Database: u.database, Password: password})
	return err == nil, err
}
