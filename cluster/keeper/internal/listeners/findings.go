package listeners

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// maxFindings bounds the transfers that get a finding of their own, because each finding is a series of a metric.
const maxFindings = 20

// Findings returns the ports that did not open. A listener that is offline or unknown is no finding.
func (r *Room) Findings(state *fsm.State) (list []api.Finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failed := map[string]*fsm.Transfer{}
	for node, heard := range r.nodes {
		if !state.Registered(node.NodeID, node.ConnectionID) {
			continue
		}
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
			list = append(list, finding.ListenerDown.About(id, "%s cannot listen on %s for transfer %s: %s", who, t.ListenAddr, id, l.Error))
		}
	}
	if more := len(ids) - maxFindings; more > 0 {
		list = append(list, finding.ListenerDown.About("cluster", "the ports of %d more transfers are not open: `zeroctl transfer list` shows them", more))
	}
	return list
}
