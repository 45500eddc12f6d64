package tunnels

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// transferFlags are the flags that each type of transfer needs. A type takes no other of these flags.
var transferFlags = map[string][]string{
	api.TransferTCP:    {"client", "listen", "target"},
	api.TransferUDP:    {"client", "listen", "target"},
	api.TransferSOCKS5: {"client", "listen"},
	api.TransferHTTP:   {"host", "target"},
	api.TransferTLS:    {"host", "target"},
}

// TransferCommand is "zeroctl transfer".
func TransferCommand(a *app.App) *cobra.Command {
	return command.Parent("transfer", "Port forwards: the listeners and targets of tunnels", transferListCommand(a), transferAddCommand(a),
		command.ByName(a, "delete NAME", "Delete a port forward and cut its connections", transferIDs, "transfer", "deleted",
			api.TransferDelete, func(id string) any { return api.TransferRequest{ID: id} }))
}

func transferListCommand(a *app.App) *cobra.Command {
	var client string
	cmd := &cobra.Command{
		Use: "list", Short: "List the port forwards", Args: cobra.NoArgs,
		Long: `Lists the port forwards. FROM and TO are tunnel ids. NODES shows where both clients are logged in.
STATE shows the open port or why it is not open, and a target that is offline or outside its client's
--allow. Only the logs show a target that refuses connections.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			views, err := listTransfers(cmd.Context(), a, client)
			if err != nil {
				return err
			}
			transfers, err := withListeners(cmd.Context(), a, views)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"transfers": transfers}, Text: func(t *text.Writer) { transferTable(t, transfers) }})
		},
	}
	cmd.Flags().StringVar(&client, "client", "", "only the port forwards from or to this client")
	complete.Flag(a, cmd, "client", clientIDs)
	return command.ConsistencyFlag(a, cmd)
}

func transferAddCommand(a *app.App) *cobra.Command {
	var spec api.TransferSpec
	var ref string
	var port uint16
	var visitors visitorFlags
	cmd := &cobra.Command{
		Use: "add NAME --tunnel ID --auth-code-ref REF", Short: "Forward a port to a target", Args: command.OneName,
		Long: `Connects a listener to a target behind a tunnel client. "zeroctl tunnel show" on that client's
host prints the tunnel id and the auth code. That client's --allow must permit the target.

For tcp, udp and socks5, a client listens on a local address. With --port, every node listens
for tcp or udp instead, if its --transfer-ports permits. For http and tls, every node serves a host name.

The command waits up to 3 s for the port and the target client. If the port cannot open, or the
client forbids the target, the port forward stays, and the command exits with 5.`,
		Example: `  zeroctl transfer add ssh --port 2222 --tunnel $HOME_ID --auth-code-ref '${env:CODE}' --target 127.0.0.1:22
  zeroctl transfer add ssh --client $LAPTOP --listen 127.0.0.1:2222 \
          --tunnel $OFFICE --auth-code-ref '${env:CODE}' --target 127.0.0.1:22
  zeroctl transfer add wiki --type http --host wiki.example.com \
          --tunnel $OFFICE --auth-code-ref '${env:CODE}' --target 10.1.0.8:80`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkTransferFlags(spec.Kind, cmd.Flags().Changed); err != nil {
				return err
			}
			tunnel, code, err := targetTunnel(a, spec.TargetTunnelID, ref, cmd.Flags().Changed("auth-code-ref"))
			if err != nil {
				return err
			}
			spec.ID, spec.TargetTunnelID = args[0], tunnel
			if cmd.Flags().Changed("port") {
				spec.ListenAddr = fmt.Sprint(":", port)
			}
			if err := visitors.apply(cmd.Flags().Changed, &spec); err != nil {
				return err
			}
			if err := keepersKnow(cmd.Context(), a, spec); err != nil {
				return err
			}
			request := api.TransferAddRequest{TransferSpec: spec, AuthCodeDigest: api.Digest(code)}
			if err := a.Conn.Write(cmd.Context(), 0, api.TransferAdd, request, nil); err != nil {
				return err
			}
			return transferAdded(cmd.Context(), a, spec)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&spec.Kind, "type", api.TransferTCP, "tcp, udp, socks5, http or tls")
	flags.StringVar(&spec.ListenClientID, "client", "", "client id or tunnel id of the client that listens")
	flags.StringVar(&spec.ListenAddr, "listen", "", "`ip:port` on which that client listens")
	flags.Uint16Var(&port, "port", 0, "`number` of a port on which every node listens, in place of --client and --listen")
	flags.StringVar(&spec.ListenAddr, "host", "", "host `name` that every node serves, or a wildcard such as *.example.com")
	flags.StringVar(&spec.TargetTunnelID, "tunnel", "", `tunnel id of the client that dials the target; "-" reads it and its auth code from "zeroctl tunnel show -o json"`)
	flags.StringVar(&ref, "auth-code-ref", "", "auth code of --tunnel: ${file:/path} or ${env:NAME}")
	flags.StringVar(&spec.TargetAddr, "target", "", "`host:port` that --tunnel dials; socks5 has none")
	flags.BoolVar(&spec.Plain, "plain", false, "carry the bytes without TLS; only for traffic that is already encrypted")
	visitors.define(flags)
	for _, name := range []string{"host", "listen", "port", "target"} {
		flag := flags.Lookup(name)
		flag.Value = &singleValue{Value: flag.Value}
	}
	command.Require(cmd, "tunnel")
	complete.Flag(a, cmd, "client", clientIDs)
	complete.Flag(a, cmd, "tunnel", clientIDs)
	return cmd
}

// singleValue refuses a flag's second value, which would silently replace the first.
type singleValue struct {
	pflag.Value
	given bool
}

func (s *singleValue) Set(text string) error {
	if s.given && text != s.String() {
		return errors.New("a port forward has only one: add a port forward for each")
	}
	s.given = true
	return s.Value.Set(text)
}

func checkTransferFlags(kind string, given func(string) bool) error {
	needed, known := transferFlags[kind]
	if !known {
		return exit.Usagef("--type %q: want tcp, udp, socks5, http or tls", kind)
	}
	if kind == api.TransferTCP || kind == api.TransferUDP {
		switch onClient := given("client") || given("listen"); {
		case given("port") && onClient:
			return exit.Usagef("--port makes the nodes listen: leave --client and --listen out")
		case given("port"):
			needed = []string{"port", "target"}
		case !onClient && given("host"):
			return exit.Usagef("--host needs --type http or --type tls")
		case !onClient:
			return exit.Usagef("--type %s needs --port, or --client and --listen", kind)
		}
	}
	for _, flag := range []string{"host", "port", "client", "listen", "target"} {
		switch needs := slices.Contains(needed, flag); {
		case needs && !given(flag):
			return exit.Usagef("--type %s needs --%s", kind, flag)
		case !needs && given(flag):
			return exit.Usagef("--type %s takes no --%s; it takes --%s", kind, flag, strings.Join(needed, ", --"))
		}
	}
	return nil
}

func listTransfers(ctx context.Context, a *app.App, client string) ([]api.TransferView, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.TransferView, string, error) {
		var list api.TransferListAnswer
		err := a.Conn.Read(ctx, api.TransferList, api.TransferListRequest{Client: client, Page: page}, &list)
		return list.Transfers, list.Next, err
	})
}

func transferIDs(ctx context.Context, a *app.App) ([]string, error) {
	transfers, err := listTransfers(ctx, a, "")
	return lists.Map(transfers, func(v api.TransferView) string { return v.ID + "\t" + v.Kind + " " + v.ListenAddr }), err
}

func transferTable(t *text.Writer, transfers []listedTransfer) {
	head := []string{"NAME", "TYPE", "FROM", "LISTEN", "TO", "TARGET", "PLAIN", "VISITORS", "NODES", "STATE"}
	t.Table(head, lists.Map(transfers, func(v listedTransfer) []any {
		from := v.ListenNodeID
		if v.ListenClientID == "" {
			from = "any"
		}
		nodes := text.Cell{Text: cmp.Or(from, "offline") + " > " + cmp.Or(v.TargetNodeID, "offline")}
		if from == "" || v.TargetNodeID == "" {
			nodes.Style = text.Bad
		}
		return []any{
			v.ID, v.Kind, v.ListenTunnelID, v.ListenAddr, v.TargetTunnelID, v.TargetAddr,
			text.YesNo(v.Plain), visitorsCell(v.TransferSpec), nodes, transferStateCell(v),
		}
	}))
}
