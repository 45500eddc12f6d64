package tunnels

import (
	"context"
	"crypto/rand"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

const tokenRefHelp = "add this token instead of a random one: ${file:/path} or ${env:NAME}"

// tokenAnswer is the JSON of the commands that change a service's tokens.
type tokenAnswer struct {
	Service string `json:"service"`
	Result  string `json:"result"`
	TokenID string `json:"tokenId,omitempty"`
	Token   string `json:"token,omitempty"` // only if zeroctl made it
	Warning string `json:"warning,omitempty"`
}

func tokenAddCommand(a *app.App) *cobra.Command {
	var ref, id string
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a token to a service", Args: command.OneName,
		Long: `Adds a random token and prints it once. The service's other tokens stay valid. To rotate a
token, add a new one, hand it out, and revoke the old one.`,
		Example: "  zeroctl service token add web --id billing -o json | jq -r .token > web.token",
		RunE: func(cmd *cobra.Command, args []string) error {
			digest, made, err := newToken(a, cmd, ref)
			if err != nil {
				return err
			}
			return writeToken(cmd.Context(), a, api.ServiceTokenAdd, api.ServiceTokenAddRequest{Name: args[0], ID: id, Digest: digest},
				tokenAnswer{Service: args[0], Result: "changed", Token: made})
		},
	}
	cmd.Flags().StringVar(&ref, "token-ref", "", tokenRefHelp)
	cmd.Flags().StringVar(&id, "id", "", "name of the token (default: the keepers choose)")
	complete.Arg(a, cmd, serviceNames)
	return cmd
}

func tokenRevokeCommand(a *app.App) *cobra.Command {
	var cut bool
	cmd := &cobra.Command{
		Use: "revoke NAME TOKEN-ID", Short: "Revoke a token of a service", Args: cobra.ExactArgs(2),
		Long: `Refuses new connections with this token. A service without a valid token admits nobody.
"zeroctl service list" shows the ids.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Conn.Write(cmd.Context(), 0, api.ServiceTokenRevoke, api.ServiceTokenRevokeRequest{Name: args[0], ID: args[1], Cut: cut}, nil); err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: tokenAnswer{Service: args[0], Result: "revoked", TokenID: args[1]}, Text: func(t *text.Writer) {
				t.Line("token %s of service %s revoked", args[1], args[0])
				if !cut {
					t.Line("Its running connections continue. The same command with --cut ends them.")
				}
			}})
		},
	}
	cmd.Flags().BoolVar(&cut, "cut", false, "also end the running connections that used the token")
	complete.Arg(a, cmd, serviceNames)
	return cmd
}

// newToken returns the digest of the token in --token-ref. Without that flag, it makes a token.
func newToken(a *app.App, cmd *cobra.Command, ref string) (digest []byte, made string, err error) {
	if cmd.Flags().Changed("token-ref") {
		token, err := input.Secret(a, "token-ref", ref)
		return api.Digest(token), "", err
	}
	made = rand.Text()
	return api.Digest(made), made, nil
}

// writeToken sends a request that may add a token. It prints a made token even if the outcome is unknown, because
// nobody else has that token.
func writeToken(ctx context.Context, a *app.App, name string, request any, r tokenAnswer) error {
	var written api.Written
	err := a.Conn.Write(ctx, 0, name, request, &written)
	if err != nil {
		if r.Token == "" || exit.APICode(err) != api.OutcomeUnknown {
			return err
		}
		r.Result = "possibly " + r.Result
	}
	r.TokenID = written.ID
	return a.Printer.Answer(printer.Output{JSON: r, Err: err, Text: func(t *text.Writer) {
		t.Line("service %s %s", r.Service, r.Result)
		t.Fields("token id", r.TokenID, "token", r.Token, "warning", r.Warning)
		if r.Token != "" {
			t.Line("Save the token now. The keepers store only its digest.")
		}
	}})
}
