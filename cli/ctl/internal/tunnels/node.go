package tunnels

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// NodeCommand is "zeroctl node".
func NodeCommand(a *app.App) *cobra.Command {
	return command.Parent("node", "The proxies that serve tunnels", nodeListCommand(a), nodeDrainCommand(a),
		command.ByName(a, "forget ID", "Remove the record of a stopped or lost node", nodeIDs, "node", "forgotten",
			api.TunnelNodeRemove, func(id string) any { return api.NodeRequest{NodeID: id} }))
}

func nodeListCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the nodes", Args: cobra.NoArgs,
		Long: `Lists the nodes with their status: online, stopped (it shut down), lost (its heartbeats
stopped). A tunnel client verifies a node by the fingerprint.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			nodes, err := tunnelNodes(cmd.Context(), a)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: api.NodeListAnswer{Nodes: nodes}, Text: func(t *text.Writer) { NodeTable(t, nodes, true) }})
		},
	})
}

func nodeDrainCommand(a *app.App) *cobra.Command {
	var undo, force bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "drain ID", Short: "Move a node's clients to the other nodes", Args: command.OneName,
		Long: `Tells the node's clients to log in elsewhere, and waits until they have. Running connections
stay on the node until they end. The drain lasts until --undo, even across restarts.`,
		Example: "  zeroctl node drain p1\n  zeroctl node drain p1 --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := a.Conn.Write(cmd.Context(), 0, api.TunnelNodeDrain, api.NodeDrainRequest{NodeID: id, On: !undo, Force: force}, nil); err != nil {
				return err
			}
			switch {
			case undo:
				return a.Printer.Done("node", id, "no longer draining")
			case wait <= 0:
				return a.Printer.Done("node", id, "draining")
			}
			if err := command.Await(cmd.Context(), a, wait, "the drain of node "+id, func(ctx context.Context) (string, error) { return clientsLeft(ctx, a, id) }); err != nil {
				return err
			}
			return a.Printer.Done("node", id, "drained")
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "let the node take clients again")
	cmd.Flags().BoolVar(&force, "force", false, "drain even if no other node can take the clients")
	cmd.Flags().DurationVar(&wait, "wait", 30*time.Second, "how long to wait for the clients to leave; 0: return at once")
	complete.Arg(a, cmd, nodeIDs)
	return cmd
}

// clientsLeft says how many clients a node still has, or returns "".
func clientsLeft(ctx context.Context, a *app.App, id string) (string, error) {
	nodes, err := tunnelNodes(ctx, a)
	for _, n := range nodes {
		if n.NodeID == id && n.Clients > 0 {
			return view.Count(n.Clients, "client has", "clients have") + ` reached no other node; see "zeroctl client list --node ` + id + `"`, nil
		}
	}
	return "", err
}

func tunnelNodes(ctx context.Context, a *app.App) ([]*api.Node, error) {
	var list api.NodeListAnswer
	err := a.Conn.Read(ctx, api.TunnelNodeList, nil, &list)
	return append([]*api.Node{}, list.Nodes...), err
}

func nodeIDs(ctx context.Context, a *app.App) ([]string, error) {
	nodes, err := tunnelNodes(ctx, a)
	return lists.Map(nodes, func(n *api.Node) string { return n.NodeID + "\t" + n.ServiceAddr + " " + n.Status }), err
}

// NodeTable shows nodes, a line each. Only the full table has the clients and the fingerprint.
func NodeTable(t *text.Writer, nodes []*api.Node, full bool) {
	header := []string{"ID", "ADDRESS", "STATUS", "SINCE", "VERSION"}
	if full {
		header = append(header, "CLIENTS", "FINGERPRINT")
	}
	t.Table(header, lists.Map(nodes, func(n *api.Node) []any {
		status := text.Cell{Text: n.Status}
		if !n.Online() {
			status.Style = text.Bad
		}
		if n.Draining {
			status.Text += ",draining"
		}
		return []any{n.NodeID, n.ServiceAddr, status, text.Clock(n.Since), n.Version, n.Clients, n.Fingerprint}
	}))
}
