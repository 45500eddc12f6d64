package secrets

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func listSecrets(ctx context.Context, a *app.App) ([]api.Secret, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Secret, string, error) {
		var answer api.SecretListAnswer
		err := a.Conn.Read(ctx, api.SecretList, page, &answer)
		return answer.Secrets, answer.Next, err
	})
}

func secretRow(s api.Secret) []any {
	state := text.Cell{Text: "readable", Style: text.Good}
	if s.LacksCA != "" {
		state = text.Cell{Text: fmt.Sprintf("needs the CA %.12s", s.LacksCA), Style: text.Bad}
	}
	return []any{s.Name, s.Cluster, text.Minute(s.Created), state}
}

// Command is "zeroctl secret".
func Command(a *app.App) *cobra.Command {
	secretNames := func(ctx context.Context, a *app.App) ([]string, error) {
		all, err := listSecrets(ctx, a)
		return lists.Map(all, func(s api.Secret) string { return s.Name }), err
	}
	list := &cobra.Command{Use: "list", Short: "List the secrets, without their values", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		all, err := listSecrets(cmd.Context(), a)
		if err != nil {
			return err
		}
		return a.Printer.Answer(printer.Output{JSON: map[string]any{"secrets": all}, Text: func(t *text.Writer) {
			t.Table([]string{"NAME", "FOR PROXIES OF", "CREATED", "STATE"}, lists.Map(all, secretRow))
		}})
	}}
	show := &cobra.Command{Use: "show NAME", Short: "Print a secret's value", Args: command.OneName, RunE: func(cmd *cobra.Command, args []string) error {
		var secret api.Secret
		if err := a.Conn.Read(cmd.Context(), api.SecretGet, api.SecretRequest{Name: args[0]}, &secret); err != nil {
			return err
		}
		if a.Printer.Format == printer.Table && !a.Streams.OutTTY { // a file needs the exact bytes
			_, err := fmt.Fprintln(a.Streams.Out, secret.Value)
			return err
		}
		return a.Printer.Answer(printer.Output{JSON: secret, Text: func(t *text.Writer) { t.Raw(secret.Value + "\n") }})
	}}
	complete.Arg(a, show, secretNames)
	remove := deleteCommand(a)
	complete.Arg(a, remove, secretNames)
	var name string
	reseal := &cobra.Command{
		Use: "recover FILE", Short: "Open the secrets of a former CA", Args: command.OneName,
		Long: `A snapshot from before "zeroctl trust rotate-ca" holds secrets that only the former CA
opens. FILE is that CA's zerokeeper.join. The leader seals its secrets with the current CA,
and neither keeps nor trusts the former one.`,
		RunE: func(cmd *cobra.Command, args []string) error { return recoverSecrets(cmd.Context(), a, name, args[0]) },
	}
	reseal.Flags().StringVar(&name, "name", "", "FILE is a copy of this `secret`, whose CA is lost, or which joins need and was deleted")
	return command.Parent("secret", "Passwords that the keepers carry", list, show, rotateCommand(a), remove, reseal)
}

func recoverSecrets(ctx context.Context, a *app.App, name, file string) error {
	content, err := input.File(a, file)
	if err != nil {
		return err
	}
	request := api.SecretRecoverRequest{Name: name}
	if name != "" {
		request.Value = strings.TrimSuffix(string(content), "\n")
	} else if join, err := trust.ParseJoin(content); err != nil {
		return exit.BadInputf("%s: %w", file, err)
	} else if join.Authority() == nil {
		return exit.BadInputf("%s holds no CA's key: use the zerokeeper.join that was kept offline", file)
	} else {
		request.Authority = string(join.Authority().PEM())
	}
	var answer api.SecretRecoverAnswer
	err = a.Conn.Write(ctx, configs.PushWait, api.SecretRecover, request, &answer)
	if err != nil && exit.APICode(err) == api.KeyMissing {
		if err := storeDeleted(ctx, a, name, request.Value); err != nil {
			return err
		}
		err = a.Conn.Write(ctx, configs.PushWait, api.SecretRecover, request, &answer)
	}
	if err != nil {
		return err
	}
	v := printer.Output{JSON: answer, Text: func(t *text.Writer) { t.Line("%s recovered", view.Count(answer.Recovered, "secret", "secrets")) }}
	if answer.Left > 0 {
		v.Err = exit.Unhealthyf("%s still unreadable: see `zeroctl secret list`", view.Count(answer.Left, "secret is", "secrets are"))
	}
	return a.Printer.Answer(v)
}
