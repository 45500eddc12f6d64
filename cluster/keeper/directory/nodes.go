package directory

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// ownNode refuses a node whose certificate has another name than the request's body.
func ownNode(caller wire.Principal, node string) error {
	if id := caller.Identity; id != nil && id.Name != node {
		return api.Errorf(api.Forbidden, "the node %q speaks only for itself, not for %.80q: give it the name of its certificate", id.Name, node)
	}
	return nil
}

func (f *Feature) nodeOnline(ctx context.Context, c *rpc.Request[api.NodeRecord]) (api.Written, error) {
	b := c.Body
	if err := cmp.Or(checkName("nodeId", b.NodeID), checkID("connectionId", b.ConnectionID), checkAddress("serviceAddr", b.ServiceAddr), checkName("fingerprint", b.Fingerprint)); err != nil {
		return api.Written{}, err
	}
	register := &fsm.RegisterNode{ID: b.NodeID, ConnectionID: b.ConnectionID, Address: b.ServiceAddr, Fingerprint: b.Fingerprint, Version: label(b.Version)}
	return f.audited(ctx, c.Raw, register, "node", b.NodeID, "address", b.ServiceAddr)
}

func (f *Feature) nodeOffline(ctx context.Context, c *rpc.Request[api.NodeRef]) (api.Written, error) {
	if err := ownNode(c.Caller, c.Body.NodeID); err != nil {
		return api.Written{}, err
	}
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

// Problems returns a line for each of [Findings].
func Problems(state *fsm.State) (problems []string) { return finding.Lines(Findings(state)) }

// Findings returns what an operator should check about nodes and tunnel clients.
func Findings(state *fsm.State) (list []api.Finding) {
	for _, n := range state.Nodes() {
		switch {
		case n.Status == fsm.NodeLost:
			list = append(list, finding.NodeLost.About(n.ID, "node %s at %s is lost", n.ID, n.Address).
				Advise("Start the node. If it is gone for good, run `%s`.", finding.Zeroctl("node", "forget", n.ID).Shell))
		case n.Status == fsm.NodeOnline && n.Draining:
			list = append(list, finding.NodeDraining.About(n.ID, "node %s is draining", n.ID).With(finding.Zeroctl("node", "drain", n.ID, "--undo")))
		}
	}
	if n := state.ClientCount(); n >= fsm.MaxClients*9/10 {
		list = append(list, finding.TunnelClientsFull.About("cluster", "%d of at most %d tunnel clients are registered", n, fsm.MaxClients).
			With(finding.Zeroctl("client", "prune", "--offline", "24h")))
	}
	return list
}

func refOf(n *fsm.Node) api.NodeRef { return api.NodeRef{NodeID: n.ID, ConnectionID: n.ConnectionID} }

func viewNode(n *fsm.Node) *api.Node {
	return &api.Node{
		NodeRecord:     api.NodeRecord{NodeRef: refOf(n), ServiceAddr: n.Address, Fingerprint: n.Fingerprint, Version: n.Version},
		ConnectionTime: timeOf(n.Registered), Status: n.Status, Since: timeOf(n.Since), Draining: n.Draining,
	}
}
