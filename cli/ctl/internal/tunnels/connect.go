package tunnels

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

func tunnelConnectCommand(a *app.App) *cobra.Command {
	var listen, ref string
	user := new(tunnel.User)
	cmd := &cobra.Command{
		Use: "connect ID --node HOST:PORT --target HOST:PORT [--auth-code-ref REF]", Short: "Reach a target with a tunnel id and its auth code", Args: command.OneName,
		Long: `Connects to a TCP target that the --allow of the tunnel client ID permits. The command needs one
node, and neither a keeper, an identity nor a port forward. Five wrong auth codes lock the tunnel.
Without --auth-code-ref it asks for the code on the terminal.

With --listen it serves a local port until interrupted. Otherwise it relays the standard
input and output until the target closes.`,
		Example: `  zeroctl tunnel connect 48151623 --node n1:4885 --auth-code-ref '${env:CODE}' --target 127.0.0.1:5900 --listen 127.0.0.1:5901
  ssh -o ProxyCommand="zeroctl tunnel connect 48151623 --node n1:4885 --auth-code-ref '\${env:CODE}' --target 127.0.0.1:22" home`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(user.Nodes) == 0 {
				return exit.Usagef("--node is empty: name the relay port of a node")
			}
			for _, node := range user.Nodes {
				if connection.CheckAddress(node) != nil {
					return exit.Usagef("--node %q: want host:port, such as n1:4885", node)
				}
			}
			if connection.CheckAddress(user.Target) != nil {
				return exit.Usagef("--target %q: want host:port, such as 127.0.0.1:22", user.Target)
			}
			code, err := connectCode(cmd.Context(), a, args[0], ref)
			if err != nil {
				return err
			}
			user.TunnelID, user.AuthCode = args[0], typedAuthCode(code)
			if user.AuthCode == "" || len(user.AuthCode) > sha256.Size {
				return exit.BadInputf(`--auth-code-ref: this is no auth code; "zeroctl tunnel show" prints it on the target's host`)
			}
			defer user.Close()
			if listen == "" {
				return user.Pipe(cmd.Context(), a.Streams.In, a.Streams.Out)
			}
			return connectListen(cmd.Context(), a, user, listen)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&user.Nodes, "node", nil, "`host:port,...` of nodes, in order of preference")
	f.StringVar(&ref, "auth-code-ref", "", "auth code of the tunnel: ${file:/path} or ${env:NAME}")
	f.StringVar(&user.Target, "target", "", "`host:port` that the tunnel client dials")
	f.StringVar(&listen, "listen", "", "local `host:port`; port 0 picks a free port")
	command.Require(cmd, "node", "target")
	return cmd
}

// connectCode resolves --auth-code-ref, or asks the person.
func connectCode(ctx context.Context, a *app.App, id, ref string) (string, error) {
	if ref != "" {
		return input.Secret(a, "auth-code-ref", ref)
	}
	if !a.Streams.ErrTTY {
		return "", exit.Usagef("--auth-code-ref is missing, and there is no terminal to ask on")
	}
	code, err := terminal.AskSecret(ctx, terminal.OwnTerminal(), a.Streams.Err, "Auth code of tunnel "+text.Printable(id, false)+": ")
	if err != nil {
		return "", exit.BadInputf("no auth code was typed (%v): type it, or give --auth-code-ref", err)
	}
	return code, nil
}

// drawnCode matches the auth codes that nodes draw, in either case.
var drawnCode = regexp.MustCompile(`^[A-Za-z2-7]{16}$`)

// typedAuthCode corrects the case of a code, because a wrong code counts towards the tunnel's lock.
func typedAuthCode(code string) string {
	if code = strings.TrimSpace(code); drawnCode.MatchString(code) {
		return strings.ToUpper(code)
	}
	return code
}

// connectListen checks the auth code, prints the local address, and serves it until ctx ends.
func connectListen(ctx context.Context, a *app.App, user *tunnel.User, address string) error {
	if err := user.Admit(ctx); err != nil {
		return err
	}
	log := hclog.New(&hclog.LoggerOptions{Name: "zeroctl", Output: a.Streams.Err}).With("tunnel", user.TunnelID)
	ln, err := listenLocally(ctx, a, address, log, "everybody who reaches this address can use the target without the auth code")
	if err != nil {
		return err
	}
	return user.Serve(ctx, ln, log)
}

// listenLocally opens the port of --listen and prints its address. It logs the warning if other hosts can reach the port.
func listenLocally(ctx context.Context, a *app.App, address string, log hclog.Logger, warning string) (*net.TCPListener, error) {
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, exit.BadInputf("--listen: %w", err)
	}
	if !ln.Addr().(*net.TCPAddr).IP.IsLoopback() {
		log.Warn(warning, "listen", ln.Addr())
	}
	format := "listening on %s\n"
	if a.Printer.Format == printer.JSON {
		format = "{\"listen\":%q}\n"
	}
	if _, err := fmt.Fprintf(a.Streams.Out, format, ln.Addr()); err != nil {
		ln.Close()
		return nil, fmt.Errorf("write the answer: %w", err)
	}
	return ln.(*net.TCPListener), nil
}
