package tunnels

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/transport/api"
)

// TunnelCommand is "zeroctl tunnel".
func TunnelCommand(a *app.App) *cobra.Command {
	return command.Parent("tunnel", "Run a tunnel client on this host, or connect to one", tunnelRunCommand(a), tunnelShowCommand(a), tunnelConnectCommand(a), tunnelResetCommand(a))
}

func tunnelRunCommand(a *app.App) *cobra.Command {
	opts := tunnel.Options{Version: daemon.Version}
	var enrolKeyRef, logLevel string
	cmd := &cobra.Command{
		Use: "run --dir DIR", Short: "Run a tunnel client until interrupted", Args: cobra.NoArgs,
		Long: `The client registers at its first start, and stores its identity in DIR/client.json.
It needs only a node, not the keepers. It learns the other nodes and fails over to them.

The client prints one line per event. It exits with an error if its token is refused,
or if another process logs in with the same identity.

An --allow rule is HOST:PORTS. HOST is an address, a network or a name. PORTS is a
number, LOW-HIGH or *. Loopback, link-local and cloud metadata addresses need a rule of
their own: 0.0.0.0/0:* does not include them.`,
		Example: `  zeroctl tunnel run --dir ~/.zero/tunnel --node n1:4885 --allow 127.0.0.1:22
  zeroctl tunnel run --dir ~/.zero/tunnel --allow '10.0.0.0/8:*' --allow-listen 0.0.0.0`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			level := hclog.LevelFromString(logLevel)
			if level == hclog.NoLevel {
				return exit.Usagef("--log-level %q: want trace, debug, info, warn or error", logLevel)
			}
			opts.Logger = hclog.New(&hclog.LoggerOptions{Name: "tunnel", Level: level, Output: a.Streams.Err})
			if cmd.Flags().Changed("enrol-key-ref") {
				key, err := input.Secret(a, "enrol-key-ref", enrolKeyRef)
				if err != nil {
					return err
				}
				opts.EnrolKey = key
			}
			if opts.Name == "" {
				opts.Name, _ = os.Hostname() // the label is optional
			}
			return runTunnel(cmd.Context(), a, opts)
		},
	}
	tunnelDirFlag(cmd, &opts.Dir)
	f := cmd.Flags()
	f.StringSliceVar(&opts.Nodes, "node", nil, "`host:port,...` of nodes, in order of preference; required for the first start")
	f.StringSliceVar(&opts.Fingerprints, "fingerprint", nil, "trusted `fingerprints` from zeroctl node list, or the CA from zeroctl trust status (default: trust the first node)")
	f.StringVar(&opts.Name, "name", "", "label of a new client (default: the hostname)")
	f.StringVar(&enrolKeyRef, "enrol-key-ref", "", "token of zeroctl trust token tunnel, or the nodes' key, for the registration: ${file:/path} or ${env:NAME}")
	f.StringSliceVar(&opts.Allow, "allow", nil, "`rules` for the targets that this client connects to (default: none)")
	f.StringSliceVar(&opts.AllowListen, "allow-listen", nil, "`networks` that this client may listen on besides loopback; 0.0.0.0: all")
	f.StringVar(&logLevel, "log-level", "info", "trace, debug, info, warn or error")
	return cmd
}

func tunnelDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", "", "directory of the client's client.json; required")
	_ = cmd.MarkFlagRequired("dir") // the flag was added above
}

func runTunnel(ctx context.Context, a *app.App, opts tunnel.Options) error {
	opts.OnEvent = func(e tunnel.Event) {
		if err := showTunnelEvent(a, e); err != nil {
			opts.Logger.Warn("cannot print an event", "event", e, "error", err)
		}
	}
	client, err := tunnel.New(opts)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if err = client.Run(ctx); errors.Is(err, tunnel.ErrNoNodes) {
		return exit.Usagef("--node is needed: %w", err)
	}
	return err
}

func showTunnelEvent(a *app.App, e tunnel.Event) (err error) {
	line := []byte(text.Printable(e.String(), false))
	if a.Printer.Format == printer.JSON {
		if line, err = printer.Encode(e); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(a.Streams.Out, "%s\n", line)
	return err
}

func tunnelShowCommand(a *app.App) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "show --dir DIR", Short: "Print a local client's ids and auth code", Args: cobra.NoArgs,
		Long: `The tunnel id and the auth code make this client a port forward's target.
With "zeroctl tunnel connect", they let anybody reach the targets of its --allow.`,
		Example: `  zeroctl tunnel show --dir ~/.zero/tunnel`,
		RunE: func(*cobra.Command, []string) error {
			id, err := tunnel.ReadIdentity(dir)
			if errors.Is(err, fs.ErrNotExist) {
				return api.Errorf(api.KeyMissing, "no client has registered in %s: start zeroctl tunnel run first", dir)
			}
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{
				JSON: map[string]string{"clientId": id.ClientID, "tunnelId": id.TunnelID, "authCode": id.AuthCode},
				Text: func(t *text.Writer) { t.Fields("client", id.ClientID, "tunnel", id.TunnelID, "auth code", id.AuthCode) },
			})
		},
	}
	tunnelDirFlag(cmd, &dir)
	return cmd
}
