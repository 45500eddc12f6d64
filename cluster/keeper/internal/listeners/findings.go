package listeners

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// maxFindings bounds the transfers that get a finding of their own, because each finding is a series of a metric.
const maxFindings = 20

// Findings returns what the nodes have found wrong. A client that is offline or unknown is no finding.
func (r *Registry) Findings(state *fsm.State) []api.Finding {
	r.mu.Lock()
	defer r.mu.Unlock()
	current := maps.Clone(r.nodes)
	maps.DeleteFunc(current, func(node api.NodeRef, _ *reports) bool { return !state.Registered(node.NodeID, node.ConnectionID) })
	return slices.Concat(r.closedPorts(state, current), forbiddenTargets(state, current), unreachableNodes(state, current))
}

func forbiddenTargets(state *fsm.State, current map[api.NodeRef]*reports) (list []api.Finding) {
	var ids []string
	for node, heard := range current {
		for id, s := range heard.targets {
			if s.Forbidden && targetCounts(state, node.NodeID, s) {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	for _, id := range ids[:min(len(ids), maxFindings)] {
		t := state.Transfer(id)
		list = append(list, finding.TargetForbidden.About(id, "every visitor of port forward %s fails: client %s does not allow %s",
			id, t.TargetTunnel, cmp.Or(t.TargetAddr, "any target")))
	}
	if more := len(ids) - maxFindings; more > 0 {
		list = append(list, finding.TargetForbidden.About("cluster", "the targets of %d more port forwards are forbidden: `zeroctl transfer list` shows them", more))
	}
	return list
}

// unreachableNodes reports each node that other nodes cannot reach, and names one of those others.
func unreachableNodes(state *fsm.State, current map[api.NodeRef]*reports) (list []api.Finding) {
	found := map[string]bool{}
	for _, from := range slices.SortedFunc(maps.Keys(current), func(a, b api.NodeRef) int { return cmp.Compare(a.NodeID, b.NodeID) }) {
		for _, u := range current[from].unreachable {
			if !found[u.NodeID] && state.Registered(u.NodeID, u.ConnectionID) {
				found[u.NodeID] = true
				list = append(list, finding.NodeUnreachable.About(u.NodeID, "node %s cannot reach node %s, so its visitors miss the clients there: %s",
					from.NodeID, u.NodeID, u.Error))
			}
		}
	}
	return list
}

func (r *Registry) closedPorts(state *fsm.State, current map[api.NodeRef]*reports) (list []api.Finding) {
	failed := map[string]*fsm.Transfer{}
	for node, heard := range current {
		for id, s := range heard.states {
			if s.Error != "" && counts(state, node.NodeID, s) {
				failed[id] = state.Transfer(id)
			}
		}
	}
	ids := slices.Sorted(maps.Keys(failed))
	for _, id := range ids[:min(len(ids), maxFindings)] {
		t := failed[id]
		for _, l := range r.listenersOf(state, t) {
			if l.Status != api.ListenerFailed {
				continue
			}
			who := "node " + l.NodeID
			if l.NodeID == "" {
				who = "client " + t.ListenTunnel
			}
			list = append(list, finding.ListenerDown.About(id, "%s cannot listen on %s for port forward %s: %s", who, t.ListenAddr, id, l.Error))
		}
	}
	if more := len(ids) - maxFindings; more > 0 {
		list = append(list, finding.ListenerDown.About("cluster", "the ports of %d more port forwards are not open: `zeroctl transfer list` shows them", more))
	}
	return list
}
