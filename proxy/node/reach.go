package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	probePause = 2 * time.Second
	// failedProbes in a row outlast the registration of a node that has died.
	failedProbes = 3
)

// reach knows whether the other nodes answer at their advertised addresses.
// A registration is probed until it answers, and again after any dial has failed. A healthy fleet thus sends no probes.
type reach struct {
	mu    sync.Mutex
	nodes map[api.NodeRef]probes
}

type probes struct {
	reached  bool
	failures int // in a row
	problem  string
}

// doubt has a node probed again.
func (r *reach) doubt(node api.NodeRef) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes[node].reached {
		delete(r.nodes, node)
	}
}

// due returns those of the online nodes that need a probe, and forgets all other registrations.
func (r *reach) due(online []*api.Node) []*api.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := make(map[api.NodeRef]probes, len(online))
	for _, node := range online {
		known[node.NodeRef] = r.nodes[node.NodeRef]
	}
	r.nodes = known
	return slices.DeleteFunc(online, func(node *api.Node) bool { return known[node.NodeRef].reached })
}

// note records a probe, and reports whether the node has just become unreachable.
func (r *reach) note(node api.NodeRef, err error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := probes{reached: true}
	if err != nil {
		now = probes{failures: r.nodes[node].failures + 1, problem: brief(err.Error())}
	}
	r.nodes[node] = now
	return now.failures == failedProbes
}

func (r *reach) unreachable() (list []api.UnreachableNode) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, p := range r.nodes {
		if p.failures >= failedProbes {
			list = append(list, api.UnreachableNode{NodeRef: node, Error: p.problem})
		}
	}
	return list
}

// watchPeers probes the other nodes until ctx ends.
func (n *Node) watchPeers(ctx context.Context) {
	for wait.Sleep(ctx, probePause) {
		var online []*api.Node
		if n.registration.current() != nil && n.registration.silence() < doubtAfter { // otherwise the list may be old
			online = slices.DeleteFunc(slices.Clone(n.dir.Nodes()), func(o *api.Node) bool { return o.NodeID == n.cfg.ID || !o.Online() })
		}
		var round sync.WaitGroup
		for _, node := range n.peers.reach.due(online) {
			round.Go(func() { n.probe(ctx, node) })
		}
		round.Wait()
	}
}

// probe makes the connection that a stream would need.
func (n *Node) probe(ctx context.Context, node *api.Node) {
	conn, err := n.peers.peer(node).dial(ctx, false)
	if err == nil {
		conn.Close()
	} else if ctx.Err() != nil || errors.Is(err, errNoFiles) {
		return // says nothing about the other node
	}
	if n.peers.reach.note(node.NodeRef, err) {
		n.log.Warn("cannot reach another node", "node", node.NodeID, "address", node.ServiceAddr, "error", err)
	}
}
