package ctl

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// nodeCommand is "zeroctl node".
func (a *app) nodeCommand() *cobra.Command {
	return group("node", "The proxies that serve tunnels", a.nodeListCommand(), a.nodeDrainCommand(),
		a.nameCommand("forget ID", "Remove the record of a stopped or lost node", a.nodeIDs, "node", "forgotten",
			api.TunnelNodeRemove, func(id string) any { return api.NodeRequest{NodeID: id} }))
}

func (a *app) nodeListCommand() *cobra.Command {
	return a.consistencyFlag(&cobra.Command{
		Use: "list", Short: "List the nodes", Args: cobra.NoArgs,
		Long: `Lists the nodes with their status: online, stopped (it shut down), lost (its heartbeats
stopped). A tunnel client verifies a node by the fingerprint.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			nodes, err := a.tunnelNodes(cmd.Context())
			if err != nil {
				return err
			}
			return a.answer(output{JSON: api.NodeListAnswer{Nodes: nodes}, Text: func(t *text) { nodeTable(t, nodes, true) }})
		},
	})
}

func (a *app) nodeDrainCommand() *cobra.Command {
	var undo, force bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "drain ID", Short: "Move a node's clients to the other nodes", Args: oneName,
		Long: `Tells the node's clients to log in elsewhere, and waits until they have. Running connections
stay on the node until they end. The drain lasts until --undo, even across restarts.`,
		Example: "  zeroctl node drain p1\n  zeroctl node drain p1 --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := a.write(cmd.Context(), 0, api.TunnelNodeDrain, api.NodeDrainRequest{NodeID: id, On: !undo, Force: force}, nil); err != nil {
				return err
			}
			switch {
			case undo:
				return a.done("node", id, "no longer draining")
			case wait <= 0:
				return a.done("node", id, "draining")
			}
			if err := a.await(cmd.Context(), wait, "the drain of node "+id, func(ctx context.Context) (string, error) { return a.clientsLeft(ctx, id) }); err != nil {
				return err
			}
			return a.done("node", id, "drained")
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "let the node take clients again")
	cmd.Flags().BoolVar(&force, "force", false, "drain even if no other node can take the clients")
	cmd.Flags().DurationVar(&wait, "wait", 30*time.Second, "how long to wait for the clients to leave; 0: return at once")
	a.completeArg(cmd, a.nodeIDs)
	return cmd
}

// clientsLeft says how many clients a node still has, or returns "".
func (a *app) clientsLeft(ctx context.Context, id string) (string, error) {
	nodes, err := a.tunnelNodes(ctx)
	for _, n := range nodes {
		if n.NodeID == id && n.Clients > 0 {
			return view.Count(n.Clients, "client has", "clients have") + ` reached no other node; see "zeroctl client list --node ` + id + `"`, nil
		}
	}
	return "", err
}

func (a *app) tunnelNodes(ctx context.Context) ([]*api.Node, error) {
	var list api.NodeListAnswer
	err := a.read(ctx, api.TunnelNodeList, nil, &list)
	return append([]*api.Node{}, list.Nodes...), err
}

func (a *app) nodeIDs(ctx context.Context) ([]string, error) {
	nodes, err := a.tunnelNodes(ctx)
	return each(nodes, func(n *api.Node) string { return n.NodeID + "\t" + n.ServiceAddr + " " + n.Status }), err
}

// nodeTable shows nodes, a line each. Only the full table has the clients and the fingerprint.
func nodeTable(t *text, nodes []*api.Node, full bool) {
	header := []string{"ID", "ADDRESS", "STATUS", "SINCE", "VERSION"}
	if full {
		header = append(header, "CLIENTS", "FINGERPRINT")
	}
	t.Table(header, each(nodes, func(n *api.Node) []any {
		status := cell{text: n.Status}
		if !n.Online() {
			status.style = bad
		}
		if n.Draining {
			status.text += ",draining"
		}
		return []any{n.NodeID, n.ServiceAddr, status, clock(n.Since), n.Version, n.Clients, n.Fingerprint}
	}))
}
