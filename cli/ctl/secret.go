package ctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func listSecrets(ctx context.Context, a *app) ([]api.Secret, error) {
	return pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Secret, string, error) {
		var answer api.SecretListAnswer
		err := a.read(ctx, api.SecretList, page, &answer)
		return answer.Secrets, answer.Next, err
	})
}

func secretRow(s api.Secret) []any {
	state := cell{"readable", good}
	if s.LacksCA != "" {
		state = cell{fmt.Sprintf("needs the CA %.12s", s.LacksCA), bad}
	}
	return []any{s.Name, s.Cluster, minute(s.Created), state}
}

func secretCommand(a *app) *cobra.Command {
	secretNames := func(ctx context.Context) ([]string, error) {
		all, err := listSecrets(ctx, a)
		return each(all, func(s api.Secret) string { return s.Name }), err
	}
	list := &cobra.Command{Use: "list", Short: "List the secrets, without their values", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		all, err := listSecrets(cmd.Context(), a)
		if err != nil {
			return err
		}
		return a.answer(output{JSON: map[string]any{"secrets": all}, Text: func(t *text) {
			t.Table([]string{"NAME", "FOR PROXIES OF", "CREATED", "STATE"}, each(all, secretRow))
		}})
	}}
	show := &cobra.Command{Use: "show NAME", Short: "Print a secret's value", Args: oneName, RunE: func(cmd *cobra.Command, args []string) error {
		var secret api.Secret
		if err := a.read(cmd.Context(), api.SecretGet, api.SecretRequest{Name: args[0]}, &secret); err != nil {
			return err
		}
		if a.output == formatTable && !a.streams.OutTTY { // a file needs the exact bytes
			_, err := fmt.Fprintln(a.streams.Out, secret.Value)
			return err
		}
		return a.answer(output{JSON: secret, Text: func(t *text) { t.Raw(secret.Value + "\n") }})
	}}
	a.completeArg(show, secretNames)
	remove := secretDeleteCommand(a)
	a.completeArg(remove, secretNames)
	var name string
	reseal := &cobra.Command{
		Use: "recover FILE", Short: "Open the secrets of a former CA", Args: oneName,
		Long: `A snapshot from before "zeroctl trust rotate-ca" holds secrets that only the former CA
opens. FILE is that CA's zerokeeper.join. The leader seals its secrets with the current CA,
and neither keeps nor trusts the former one.`,
		RunE: func(cmd *cobra.Command, args []string) error { return recoverSecrets(cmd.Context(), a, name, args[0]) },
	}
	reseal.Flags().StringVar(&name, "name", "", "FILE is a copy of this `secret`, whose CA is lost, or which joins need and was deleted")
	return group("secret", "Passwords that the keepers carry", list, show, remove, reseal)
}

func recoverSecrets(ctx context.Context, a *app, name, file string) error {
	content, err := a.readFile(file)
	if err != nil {
		return err
	}
	request := api.SecretRecoverRequest{Name: name}
	if name != "" {
		request.Value = strings.TrimSuffix(string(content), "\n")
	} else if join, err := trust.ParseJoin(content); err != nil {
		return badInput("%s: %w", file, err)
	} else if join.Authority() == nil {
		return badInput("%s holds no CA's key: use the zerokeeper.join that was kept offline", file)
	} else {
		request.Authority = string(join.Authority().PEM())
	}
	var answer api.SecretRecoverAnswer
	err = a.write(ctx, pushWait, api.SecretRecover, request, &answer)
	if err != nil && codeOf(err) == api.KeyMissing {
		if err := storeDeleted(ctx, a, name, request.Value); err != nil {
			return err
		}
		err = a.write(ctx, pushWait, api.SecretRecover, request, &answer)
	}
	if err != nil {
		return err
	}
	v := output{JSON: answer, Text: func(t *text) { t.Line("%s recovered", view.Count(answer.Recovered, "secret", "secrets")) }}
	if answer.Left > 0 {
		v.Err = unhealthy("%s still unreadable: see `zeroctl secret list`", view.Count(answer.Left, "secret is", "secrets are"))
	}
	return a.answer(v)
}
