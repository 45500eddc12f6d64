package secrets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/transport/api"
)

func deleteCommand(a *app.App) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a secret that the live configuration does not name", Args: command.OneName,
		Long: `The command first says what still needs the secret, such as "zeroctl join" or older backups.
It then asks on a terminal, and otherwise needs --yes.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), args[0]
			if err := confirmDeletion(ctx, a, name, yes); err != nil {
				return err
			}
			if err := a.Conn.Write(ctx, 0, api.SecretDelete, api.SecretRequest{Name: name}, nil); err != nil {
				return err
			}
			return a.Printer.Done("secret", name, "deleted")
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "delete a secret that is still needed without asking")
	return cmd
}

// confirmDeletion warns of what a deletion breaks, and then returns an error unless the operator agrees.
func confirmDeletion(ctx context.Context, a *app.App, name string, yes bool) error {
	switch breaks, err := brokenWithout(ctx, a, name); {
	case err != nil:
		a.Printer.Warn("cannot tell what needs the secret %s: %v", name, err)
	case breaks == "":
		return nil
	default:
		a.Printer.Warn("without the secret %s, %s", name, breaks)
	}
	switch {
	case yes:
		return nil
	case !a.Streams.InTTY:
		return exit.Usagef("nothing was deleted: without a terminal, deleting the secret %s needs --yes", name)
	}
	if err := input.Confirm(ctx, a, "Delete it?"); err != nil {
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	return nil
}

// brokenWithout says what needs a secret. It is silent about one of the live configuration, which the keepers refuse to delete.
func brokenWithout(ctx context.Context, a *app.App, name string) (string, error) {
	all, err := listSecrets(ctx, a)
	i := slices.IndexFunc(all, func(s api.Secret) bool { return s.Name == name })
	if err != nil || i < 0 {
		return "", err
	}
	groups, err := lookup.Groups(ctx, a, "")
	if err != nil {
		return "", err
	}
	for _, cluster := range slices.Compact(slices.Sorted(slices.Values(lists.Map(groups, func(g api.Group) string { return g.Cluster })))) {
		live, err := configs.Version(ctx, a, api.ConfigShowRequest{Cluster: cluster})
		if err != nil {
			return "", err
		}
		if cluster == all[i].Cluster && strings.Contains(live.Content, proxysecrets.Ref(name)) || strings.Contains(live.Content, "${secret:"+name+"}") {
			return "", nil
		}
	}
	group, forBackups := groupJoinedWith(groups, name), strings.HasPrefix(name, api.BackupSecretPrefix)
	switch {
	case group != "":
		return fmt.Sprintf("`zeroctl join` can add or replace no server of host group %s, until `zeroctl secret recover --name %s FILE` stores a copy", group, name), nil
	case name == api.ProbeSecret:
		return "`zeroctl join` can add or replace no server, and `zeroctl repair lockout` fails", nil
	case forBackups && strings.Contains(name, ".identity."):
		return "the backups that were encrypted for its private keys cannot be restored, unless a key file or the present policy has those keys", nil
	case strings.HasSuffix(name, "."+users.UnfinishedSuffix):
		return "an interrupted `zeroctl user add` loses the password of the account that it has created", nil
	case forBackups, all[i].WhileUsed:
		return "a version of the configuration that names it no longer works, as after `zeroctl config rollback`", nil
	}
	return "", nil
}

// groupJoinedWith returns the host group whose new servers need a secret, or "".
func groupJoinedWith(groups []api.Group, secret string) string {
	for _, g := range groups {
		if setup.IsGroupSecret(g.Name, secret) {
			return g.Name
		}
	}
	return ""
}

// storeDeleted stores a copy of a deleted secret that zeroctl join needs. It leaves every other name alone.
func storeDeleted(ctx context.Context, a *app.App, name, value string) error {
	groups, err := lookup.Groups(ctx, a, "")
	if err != nil || groupJoinedWith(groups, name) == "" {
		return err
	}
	return a.Conn.Write(ctx, 0, api.SecretCreate, api.Secret{Name: name, Value: value}, nil)
}
