package ctl

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// clientCommand is "zeroctl client".
func (a *app) clientCommand() *cobra.Command {
	body := func(id string) any { return api.TunnelClientRequest{Client: id} }
	kick := a.nameCommand("kick ID", "End a client's login", a.clientIDs, "client", "kicked", api.TunnelClientKick, body)
	kick.Long = `Ends a client's login and cuts its connections. The client may log in again.
"zeroctl client delete" locks it out.`
	return group("client", "The tunnel clients; ID is a client id or a tunnel id",
		a.clientListCommand(), a.clientShowCommand(), kick, a.clientRotateCommand(), a.clientPruneCommand(),
		a.nameCommand("delete ID", "Permanently delete a client and its port forwards", a.clientIDs, "client", "deleted", api.TunnelClientDelete, body))
}

func (a *app) clientListCommand() *cobra.Command {
	var nodeID string
	cmd := &cobra.Command{
		Use: "list", Short: "List the tunnel clients", Args: cobra.NoArgs,
		Long: "Lists the tunnel clients. A client chooses its own name, so trust only the ids.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			clients, err := a.tunnelClients(cmd.Context(), nodeID)
			if err != nil {
				return err
			}
			return a.answer(output{JSON: map[string]any{"clients": clients}, Text: func(t *text) { clientTable(t, clients) }})
		},
	}
	cmd.Flags().StringVar(&nodeID, "node", "", "only clients logged in at this node")
	a.complete(cmd, "node", a.nodeIDs)
	return a.consistencyFlag(cmd)
}

func (a *app) clientShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show a client's login and port forwards", Args: oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.tunnelClient(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			views, err := a.transfers(cmd.Context(), c.ClientID)
			if err != nil {
				return err
			}
			transfers, err := a.withListeners(cmd.Context(), views)
			if err != nil {
				return err
			}
			return a.answer(output{JSON: map[string]any{"client": c, "transfers": transfers}, Text: func(t *text) {
				clientText(t, c, a.deps.Now())
				if len(transfers) > 0 {
					t.Title("TRANSFERS")
					transferTable(t, transfers)
				}
			}})
		},
	}
	a.completeArg(cmd, a.clientIDs)
	return a.consistencyFlag(cmd)
}

func (a *app) clientRotateCommand() *cobra.Command {
	var overlap, wait time.Duration
	cmd := &cobra.Command{
		Use: "rotate-token ID", Short: "Replace a client's token", Args: oneName,
		Long: `Sends the client a new token, and waits until the client has saved it. No connection ends.
An offline client gets the token after its next login. If a token was stolen, delete the
client instead, because the thief could receive the new token.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := a.write(cmd.Context(), 0, api.TunnelClientRotate, api.TunnelClientRotateRequest{Client: id, OverlapMs: overlap.Milliseconds()}, nil); err != nil {
				return err
			}
			if wait <= 0 {
				return a.done("client", id, "rotating")
			}
			if err := a.await(cmd.Context(), wait, "the rotation of client "+id, func(ctx context.Context) (string, error) { return a.rotationLeft(ctx, id) }); err != nil {
				return err
			}
			return a.done("client", id, "rotated")
		},
	}
	cmd.Flags().DurationVar(&overlap, "overlap", 0, "how long the old token works after the client has saved the new one")
	cmd.Flags().DurationVar(&wait, "wait", 10*time.Second, "how long to wait for the client; 0: return at once")
	a.completeArg(cmd, a.clientIDs)
	return cmd
}

// rotationLeft says what a rotation waits for, or returns "".
func (a *app) rotationLeft(ctx context.Context, id string) (string, error) {
	c, err := a.tunnelClient(ctx, id)
	switch {
	case err != nil || !c.Rotating:
		return "", err
	case c.Login == nil:
		return "the client is offline, and its old token works until its next login", nil
	}
	return "the client has not saved the new token; see the client's log", nil
}

func (a *app) clientPruneCommand() *cobra.Command {
	var offline time.Duration
	cmd := &cobra.Command{
		Use: "prune --offline DURATION", Short: "Delete the offline clients that have no port forward", Args: cobra.NoArgs,
		Example: "  zeroctl client prune --offline 24h",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var pruned api.TunnelClientPruneAnswer
			if err := a.write(cmd.Context(), 0, api.TunnelClientPrune, api.TunnelClientPruneRequest{OfflineMs: offline.Milliseconds()}, &pruned); err != nil {
				return err
			}
			return a.answer(output{JSON: pruned, Text: func(t *text) { t.Line("%s deleted", view.Count(pruned.Deleted, "client", "clients")) }})
		},
	}
	cmd.Flags().DurationVar(&offline, "offline", 0, "only clients that have been offline this long")
	require(cmd, "offline")
	return cmd
}

func (a *app) tunnelClient(ctx context.Context, id string) (*api.TunnelClient, error) {
	c := new(api.TunnelClient)
	return c, a.read(ctx, api.TunnelClientShow, api.TunnelClientRequest{Client: id}, c)
}

func (a *app) tunnelClients(ctx context.Context, nodeID string) ([]*api.TunnelClient, error) {
	return pages(ctx, 0, func(ctx context.Context, page api.Page) ([]*api.TunnelClient, string, error) {
		var list api.TunnelClientListAnswer
		err := a.read(ctx, api.TunnelClientList, api.TunnelClientListRequest{NodeID: nodeID, Page: page}, &list)
		return list.Clients, list.Next, err
	})
}

func (a *app) clientIDs(ctx context.Context) ([]string, error) {
	clients, err := a.tunnelClients(ctx, "")
	return each(clients, func(c *api.TunnelClient) string { return c.TunnelID + "\t" + printable(c.Name, false) }), err
}

func clientStatus(c *api.TunnelClient) cell {
	if c.Login != nil {
		return cell{text: "online"}
	}
	return cell{"offline: " + cmp.Or(c.Ended, "never logged in"), bad}
}

func clientTable(t *text, clients []*api.TunnelClient) {
	t.Table([]string{"CLIENT ID", "TUNNEL ID", "NAME", "STATUS", "SINCE", "NODE", "ADDRESS"}, each(clients, func(c *api.TunnelClient) []any {
		login := cmp.Or(c.Login, &api.Login{})
		return []any{c.ClientID, c.TunnelID, c.Name, clientStatus(c), clock(c.Since), login.NodeID, login.RemoteAddr}
	}))
}

func clientText(t *text, c *api.TunnelClient, now time.Time) {
	login := cmp.Or(c.Login, &api.Login{})
	t.Fields("client id", c.ClientID, "tunnel id", c.TunnelID, "name", c.Name, "registered", clock(c.Created),
		"status", clientStatus(c).text, "since", clock(c.Since), "node", login.NodeID, "address", login.RemoteAddr,
		"connection", login.ConnectionID, "epoch", unlessZero(login.Epoch), "version", login.Version, "token rotated", clock(c.Rotated))
	if c.Rotating {
		t.Line("A token rotation waits for the client.")
	}
	if now.Before(c.OldTokenUntil) {
		t.Line("The old token works until %s.", clock(c.OldTokenUntil))
	}
	if now.Before(c.LockedUntil) {
		t.Marked(bad, "Wrong auth codes block new port forwards to this client until %s.", clock(c.LockedUntil))
	}
}
