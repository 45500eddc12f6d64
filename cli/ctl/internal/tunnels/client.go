package tunnels

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// ClientCommand is "zeroctl client".
func ClientCommand(a *app.App) *cobra.Command {
	body := func(id string) any { return api.TunnelClientRequest{Client: id} }
	kick := command.ByName(a, "kick ID", "End a client's login", clientIDs, "client", "kicked", api.TunnelClientKick, body)
	kick.Long = `Ends a client's login and cuts its connections. The client may log in again.
"zeroctl client delete" locks it out.`
	return command.Parent("client", "The tunnel clients; ID is a client id or a tunnel id",
		clientListCommand(a), clientShowCommand(a), kick, clientRotateCommand(a), clientPruneCommand(a),
		command.ByName(a, "delete ID", "Permanently delete a client and its port forwards", clientIDs, "client", "deleted", api.TunnelClientDelete, body))
}

func clientListCommand(a *app.App) *cobra.Command {
	var nodeID string
	cmd := &cobra.Command{
		Use: "list", Short: "List the tunnel clients", Args: cobra.NoArgs,
		Long: "Lists the tunnel clients. A client chooses its own name, so trust only the ids.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			clients, err := tunnelClients(cmd.Context(), a, nodeID)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"clients": clients}, Text: func(t *text.Writer) { clientTable(t, clients) }})
		},
	}
	cmd.Flags().StringVar(&nodeID, "node", "", "only clients logged in at this node")
	complete.Flag(a, cmd, "node", nodeIDs)
	return command.ConsistencyFlag(a, cmd)
}

func clientShowCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show a client's login and port forwards", Args: command.OneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := tunnelClient(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			views, err := listTransfers(cmd.Context(), a, c.ClientID)
			if err != nil {
				return err
			}
			transfers, err := withListeners(cmd.Context(), a, views)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"client": c, "transfers": transfers}, Text: func(t *text.Writer) {
				clientText(t, c, a.Now())
				if len(transfers) > 0 {
					t.Title("PORT FORWARDS")
					transferTable(t, transfers)
				}
			}})
		},
	}
	complete.Arg(a, cmd, clientIDs)
	return command.ConsistencyFlag(a, cmd)
}

func clientRotateCommand(a *app.App) *cobra.Command {
	var overlap, wait time.Duration
	cmd := &cobra.Command{
		Use: "rotate-token ID", Short: "Replace a client's token", Args: command.OneName,
		Long: `Sends the client a new token, and waits until the client has saved it. No connection ends.
An offline client gets the token after its next login. If a token was stolen, delete the
client instead, because the thief could receive the new token.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := a.Conn.Write(cmd.Context(), 0, api.TunnelClientRotate, api.TunnelClientRotateRequest{Client: id, OverlapMs: overlap.Milliseconds()}, nil); err != nil {
				return err
			}
			if wait <= 0 {
				return a.Printer.Done("client", id, "rotating")
			}
			if err := command.Await(cmd.Context(), a, wait, "the rotation of client "+id, func(ctx context.Context) (string, error) { return rotationLeft(ctx, a, id) }); err != nil {
				return err
			}
			return a.Printer.Done("client", id, "rotated")
		},
	}
	cmd.Flags().DurationVar(&overlap, "overlap", 0, "how long the old token works after the client has saved the new one")
	cmd.Flags().DurationVar(&wait, "wait", 10*time.Second, "how long to wait for the client; 0: return at once")
	complete.Arg(a, cmd, clientIDs)
	return cmd
}

// rotationLeft says what a rotation waits for, or returns "".
func rotationLeft(ctx context.Context, a *app.App, id string) (string, error) {
	c, err := tunnelClient(ctx, a, id)
	switch {
	case err != nil || !c.Rotating:
		return "", err
	case c.Login == nil:
		return "the client is offline, and its old token works until its next login", nil
	}
	return "the client has not saved the new token; see the client's log", nil
}

func clientPruneCommand(a *app.App) *cobra.Command {
	var offline time.Duration
	cmd := &cobra.Command{
		Use: "prune --offline DURATION", Short: "Delete the offline clients that have no port forward", Args: cobra.NoArgs,
		Example: "  zeroctl client prune --offline 24h",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var pruned api.TunnelClientPruneAnswer
			if err := a.Conn.Write(cmd.Context(), 0, api.TunnelClientPrune, api.TunnelClientPruneRequest{OfflineMs: offline.Milliseconds()}, &pruned); err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: pruned, Text: func(t *text.Writer) { t.Line("%s deleted", view.Count(pruned.Deleted, "client", "clients")) }})
		},
	}
	cmd.Flags().DurationVar(&offline, "offline", 0, "only clients that have been offline this long")
	command.Require(cmd, "offline")
	return cmd
}

func tunnelClient(ctx context.Context, a *app.App, id string) (*api.TunnelClient, error) {
	c := new(api.TunnelClient)
	return c, a.Conn.Read(ctx, api.TunnelClientShow, api.TunnelClientRequest{Client: id}, c)
}

func tunnelClients(ctx context.Context, a *app.App, nodeID string) ([]*api.TunnelClient, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]*api.TunnelClient, string, error) {
		var list api.TunnelClientListAnswer
		err := a.Conn.Read(ctx, api.TunnelClientList, api.TunnelClientListRequest{NodeID: nodeID, Page: page}, &list)
		return list.Clients, list.Next, err
	})
}

func clientIDs(ctx context.Context, a *app.App) ([]string, error) {
	clients, err := tunnelClients(ctx, a, "")
	return lists.Map(clients, func(c *api.TunnelClient) string { return c.TunnelID + "\t" + text.Printable(c.Name, false) }), err
}

func clientStatus(c *api.TunnelClient) text.Cell {
	if c.Login != nil {
		return text.Cell{Text: "online"}
	}
	return text.Cell{Text: "offline: " + cmp.Or(c.Ended, "never logged in"), Style: text.Bad}
}

func clientTable(t *text.Writer, clients []*api.TunnelClient) {
	t.Table([]string{"CLIENT ID", "TUNNEL ID", "NAME", "STATUS", "SINCE", "NODE", "ADDRESS"}, lists.Map(clients, func(c *api.TunnelClient) []any {
		login := cmp.Or(c.Login, &api.Login{})
		return []any{c.ClientID, c.TunnelID, c.Name, clientStatus(c), text.Clock(c.Since), login.NodeID, login.RemoteAddr}
	}))
}

func clientText(t *text.Writer, c *api.TunnelClient, now time.Time) {
	login := cmp.Or(c.Login, &api.Login{})
	t.Fields("client id", c.ClientID, "tunnel id", c.TunnelID, "name", c.Name, "registered", text.Clock(c.Created),
		"status", clientStatus(c).Text, "since", text.Clock(c.Since), "node", login.NodeID, "address", login.RemoteAddr,
		"connection", login.ConnectionID, "epoch", unlessZero(login.Epoch), "version", login.Version, "token rotated", text.Clock(c.Rotated))
	if c.Rotating {
		t.Line("A token rotation waits for the client.")
	}
	if now.Before(c.OldTokenUntil) {
		t.Line("The old token works until %s.", text.Clock(c.OldTokenUntil))
	}
	if now.Before(c.LockedUntil) {
		t.Marked(text.Bad, "Wrong auth codes block new port forwards to this client until %s.", text.Clock(c.LockedUntil))
	}
}
