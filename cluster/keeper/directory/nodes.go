package directory

import (
	"cmp"
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (f *Feature) nodeOnline(ctx context.Context, c *rpc.Request[api.NodeRecord]) (api.Written, error) {
	b := c.Body
	if err := cmp.Or(checkName("nodeId", b.NodeID), checkID("connectionId", b.ConnectionID), checkAddress("serviceAddr", b.ServiceAddr), checkName("fingerprint", b.Fingerprint)); err != nil {
		return api.Written{}, err
	}
	register := &fsm.RegisterNode{ID: b.NodeID, ConnectionID: b.ConnectionID, Address: b.ServiceAddr, Fingerprint: b.Fingerprint, Version: label(b.Version)}
	return f.audited(ctx, c.Raw, register, "node", b.NodeID, "address", b.ServiceAddr)
}

func (f *Feature) nodeOffline(ctx context.Context, c *rpc.Request[api.NodeRef]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.EndNode{ID: c.Body.NodeID, ConnectionID: c.Body.ConnectionID}, "node", c.Body.NodeID)
}

func (f *Feature) nodeDrain(ctx context.Context, c *rpc.Request[api.NodeDrainRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.DrainNode{ID: c.Body.NodeID, On: c.Body.On, Force: c.Body.Force}, "node", c.Body.NodeID, "on", c.Body.On)
}

func (f *Feature) nodeRemove(ctx context.Context, c *rpc.Request[api.NodeRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.RemoveNode{ID: c.Body.NodeID}, "node", c.Body.NodeID)
}

func (f *Feature) nodeList(ctx context.Context, c *rpc.Request[struct{}]) (api.NodeListAnswer, error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return api.NodeListAnswer{}, err
	}
	return api.NodeListAnswer{Nodes: Nodes(state)}, nil
}

// Nodes returns all nodes with their numbers of clients.
func Nodes(state *fsm.State) []*api.Node {
	logins := map[string]int{}
	for _, c := range state.Clients() {
		logins[c.Login.NodeID]++
	}
	nodes := convert(state.Nodes(), viewNode)
	for _, n := range nodes {
		n.Clients = logins[n.NodeID]
	}
	return nodes
}

// Problems returns what an operator should check, as sentences.
func Problems(state *fsm.State) (problems []string) {
	for _, n := range state.Nodes() {
		switch {
		case n.Status == fsm.NodeLost:
			problems = append(problems, fmt.Sprintf("node %s at %s is lost: start it, or run `zeroctl node forget %s`", n.ID, n.Address, n.ID))
		case n.Status == fsm.NodeOnline && n.Draining:
			problems = append(problems, fmt.Sprintf("node %s is draining: `zeroctl node drain %s --undo` lets it take clients again", n.ID, n.ID))
		}
	}
	if n := state.ClientCount(); n >= fsm.MaxClients*9/10 {
		problems = append(problems, fmt.Sprintf("%d of at most %d tunnel clients are registered: `zeroctl client prune` deletes unused ones", n, fsm.MaxClients))
	}
	return problems
}

func refOf(n *fsm.Node) api.NodeRef { return api.NodeRef{NodeID: n.ID, ConnectionID: n.ConnectionID} }

func viewNode(n *fsm.Node) *api.Node {
	return &api.Node{
		NodeRecord:     api.NodeRecord{NodeRef: refOf(n), ServiceAddr: n.Address, Fingerprint: n.Fingerprint, Version: n.Version},
		ConnectionTime: timeOf(n.Registered), Status: n.Status, Since: timeOf(n.Since), Draining: n.Draining,
	}
}
