package identities

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// daemonRoles enrol with a token.
var daemonRoles = []string{api.RoleKeeper, api.RoleProxy, api.RoleAgent, api.RoleNode}

// roleAndName makes a command take one of roles and a name. other says what to do for the remaining roles.
func roleAndName(cmd *cobra.Command, roles []string, other string) *cobra.Command {
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) != 2:
			return exit.Usagef("want a role and a name, not %s", view.Count(len(args), "argument", "arguments"))
		case !slices.Contains(roles, args[0]):
			return exit.Usagef("role %q: want one of %s%s", args[0], strings.Join(roles, ", "), other)
		case args[1] == "":
			return exit.Usagef("the name is empty")
		}
		return nil
	}
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return roles, cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

func tokenCommand(a *app.App) *cobra.Command {
	var (
		request api.TokenRequest
		valid   time.Duration
	)
	cmd := &cobra.Command{
		Use: "token ROLE NAME", Short: "Make a one-use join file for a new keeper, proxy, agent, node or tunnel client",
		Long: `Prints a token, which is the join file of one daemon. NAME is the daemon's --name, by default
its host's name. A new token for the same daemon replaces an unused one.
A token of the role tunnel registers one tunnel client under NAME.`,
		Example: "  zeroctl trust token agent db4 | ssh db4 install -m 600 /dev/stdin /etc/zero/zeroagent.join",
		RunE: func(cmd *cobra.Command, args []string) error {
			if valid < time.Second {
				return exit.Usagef("--valid %s: want a second or more", valid)
			}
			request.Role, request.Name, request.ValidMs = args[0], args[1], valid.Milliseconds()
			var answer api.TokenAnswer
			if err := writeTrust(cmd.Context(), a, api.TrustToken, request, &answer); err != nil {
				return err
			}
			use := "Its place is /etc/zero/zero" + strings.Replace(request.Role, api.RoleNode, api.RoleProxy, 1) + ".join on that host."
			if request.Role == api.RoleTunnel {
				use = "Give it to the client as --enrol-key-ref."
			}
			a.Printer.Note("The token admits %s %s once, until %s. %s", request.Role, request.Name, text.Minute(answer.Expires), use)
			return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) { t.Line("%s", answer.Token) }})
		},
	}
	f := cmd.Flags()
	f.DurationVar(&valid, "valid", 24*time.Hour, "how long the token stays valid")
	f.BoolVar(&request.Replace, "replace", false, "for a daemon that lost its directory: the token's use revokes the old key")
	f.StringVar(&request.Cluster, "cluster", "", "admit a proxy only to this cluster")
	f.StringVar(&request.Datasource, "datasource", "", "admit an agent only for the server at `host:port`")
	f.BoolVar(&request.Node, "node", false, "let a proxy also be a node, which a relay port needs")
	return roleAndName(cmd, append(slices.Clone(daemonRoles), api.RoleTunnel), `; people and programs use "zeroctl trust issue"`)
}

func revokeCommand(a *app.App) *cobra.Command {
	var request api.RevokeRequest
	cmd := &cobra.Command{
		Use: "revoke ROLE NAME", Short: "Revoke an identity, and end its connections",
		Long: `Revokes every key of the name for good, and withdraws its unused token. The name is free
afterwards, for a new key. Your own PKI may issue one by routine: --bar refuses those too.`,
		Example: "  zeroctl trust revoke operator alice\n  zeroctl trust revoke agent db3",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Role, request.Name = args[0], args[1]
			if cmd.Flags().Changed("key") {
				if err := expandKey(cmd.Context(), a, &request); err != nil {
					return err
				}
			}
			var answer api.RevokeAnswer
			if err := writeTrust(cmd.Context(), a, api.TrustRevoke, request, &answer); err != nil {
				return err
			}
			if request.Bar && !answer.Barred {
				return api.Errorf(api.UpgradeFirst, "the keys are revoked, but the keepers are too old to bar the name: upgrade them first")
			}
			if answer.Renewable {
				a.Printer.Warn("the next key that your PKI issues lets %s %s in again: to keep the name out, run this command again with --bar", request.Role, request.Name)
			}
			return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) {
				for _, id := range answer.Revoked {
					if request.Key != "" {
						t.Line("key %s of %s %s revoked; the name's other keys stay", shorten(id.Key), id.Role, id.Name)
					} else {
						t.Line("%s %s revoked (key %s)", id.Role, id.Name, shorten(id.Key))
					}
				}
				if answer.Tokens > 0 {
					t.Line("%s withdrawn", view.Count(answer.Tokens, "unused token", "unused tokens"))
				}
				if len(answer.Revoked)+answer.Tokens == 0 {
					t.Line("%s %s was revoked already", request.Role, request.Name)
				}
				if answer.Barred {
					t.Line(`the name is barred: no new key admits it before "zeroctl trust unbar"`)
				}
				issuedText(t, request.Name, answer)
			}})
		},
	}
	f := cmd.Flags()
	f.StringVar(&request.Cluster, "cluster", "", "the proxy's cluster, if several have a proxy of this name")
	f.StringVar(&request.Key, "key", "", "revoke only this key, as \"zeroctl trust list\" shows it")
	f.BoolVar(&request.Bar, "bar", false, "also refuse every other key that your own PKI gives this name")
	f.BoolVar(&request.Force, "force", false, "revoke even a primary's agent, the last proxy, a needed keeper or yourself")
	return roleAndName(cmd, slices.Concat(daemonRoles, connection.CallerRoles, []string{api.RoleTunnel}), "")
}

func unbarCommand(a *app.App) *cobra.Command {
	var id api.Identity
	cmd := &cobra.Command{
		Use: "unbar ROLE NAME", Short: "Admit a barred name again; its revoked keys stay revoked",
		Example: "  zeroctl trust unbar operator alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			id.Role, id.Name = args[0], args[1]
			if err := writeTrust(cmd.Context(), a, api.TrustAllow, api.AllowRequest{Unbar: &id}, nil); err != nil {
				return err
			}
			return a.Printer.Done(id.Role, id.Name, "unbarred")
		},
	}
	cmd.Flags().StringVar(&id.Cluster, "cluster", "", "the proxy's cluster")
	return roleAndName(cmd, slices.Concat(daemonRoles, connection.CallerRoles), "")
}

// issuedText lists what a revoked operator leaves behind.
func issuedText(t *text.Writer, operator string, answer api.RevokeAnswer) {
	rows := lists.Map(answer.Issued, func(id api.Identity) []any { return []any{id.Role, id.Name, "key " + shorten(id.Key)} })
	rows = append(rows, lists.Map(answer.IssuedTokens, func(p api.PendingToken) []any { return []any{p.Role, p.Name, tokenText(p)} })...)
	if len(rows) > 0 {
		t.Title("STILL VALID")
		t.Table([]string{"ROLE", "NAME", "SECRET"}, rows)
		t.Line(`%s has issued these, directly or through other operators. Revoke each whose secret %s may have kept.`, operator, operator)
	}
}

func tokenText(p api.PendingToken) string {
	if p.Standing {
		return "standing secret"
	}
	return "token until " + text.Minute(p.Expires)
}

// expandKey replaces the short key of a table by the whole one. A whole key need not be in the roster.
func expandKey(ctx context.Context, a *app.App, request *api.RevokeRequest) error {
	if len(request.Key) >= 2*sha256.Size {
		return nil
	}
	if len(request.Key) < shortKey {
		return exit.Usagef("--key %q: want at least %d digits", request.Key, shortKey)
	}
	s, err := readTrust(ctx, a)
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(s.Identities, func(e api.Enrolment) bool {
		return e.Role != request.Role || e.Name != request.Name || !strings.HasPrefix(e.Key, request.Key)
	})
	if len(found) != 1 {
		return exit.BadInputf(`%s %s has %d keys that begin with %s: "zeroctl trust list -o json" shows whole keys`, request.Role, request.Name, len(found), request.Key)
	}
	request.Key = found[0].Key
	return nil
}

func withdrawCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "withdraw proxy|agent|operator", Short: "End a first or a standing join file, or with operator the tokens for hosts; enrolled daemons stay",
		ValidArgs: []string{api.RoleProxy, api.RoleAgent, api.RoleOperator}, Args: cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := writeTrust(cmd.Context(), a, api.TrustRevoke, api.RevokeRequest{Role: args[0]}, nil); err != nil {
				return err
			}
			if args[0] == api.RoleOperator {
				return a.Printer.Done("tokens", "for hosts", "withdrawn")
			}
			return a.Printer.Done("file", "zero"+args[0]+".join", "withdrawn")
		},
	}
}
