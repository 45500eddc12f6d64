package listeners

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	maxText    = 300 // bytes of an address or an error
	pruneEvery = time.Minute
)

// Registry holds the nodes' reports.
type Registry struct {
	env *feature.Env

	mu    sync.Mutex
	nodes map[api.NodeRef]*reports
}

// reports is the sum of one registration's reports.
type reports struct {
	next        uint64                       // the number of the report that must follow
	states      map[string]api.ListenerState // by transfer
	targets     map[string]api.TargetState   // by transfer
	unreachable []api.UnreachableNode
}

// New returns a Registry without reports.
func New(env *feature.Env) *Registry { return &Registry{env: env, nodes: map[api.NodeRef]*reports{}} }

// Handlers implements feature.Feature.
func (r *Registry) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ListenerReport: rpc.Handle(r.report, []string{"nodeId", "connectionId"}),
		api.ListenerList:   rpc.Handle(r.list, []string{"transfers"}),
	}
}

// Lead drops the states that no longer count, and all states at the end of the term.
func (r *Registry) Lead(ctx context.Context, _ uint64) {
	for wait.Sleep(ctx, pruneEvery) {
		r.prune()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.nodes)
}

func (r *Registry) prune() {
	r.mu.Lock()
	defer r.mu.Unlock()
	state := r.env.Store.State() // under the lock, so that it is as new as that of every report
	for node, heard := range r.nodes {
		if !state.Registered(node.NodeID, node.ConnectionID) {
			delete(r.nodes, node)
			continue
		}
		maps.DeleteFunc(heard.states, func(_ string, s api.ListenerState) bool { return !counts(state, node.NodeID, s) })
		maps.DeleteFunc(heard.targets, func(_ string, s api.TargetState) bool { return !targetCounts(state, node.NodeID, s) })
	}
}

// counts reports whether a transfer exists, and the node is the one to report on its listener.
func counts(state *fsm.State, node string, s api.ListenerState) bool {
	t := state.Transfer(s.Transfer)
	if t == nil || t.Index != s.Created || !hasPort(t) {
		return false
	}
	if t.ListenClient == "" {
		return s.Epoch == 0
	}
	client := state.Client(t.ListenClient)
	return client != nil && client.Login.NodeID == node && client.Login.Epoch == s.Epoch
}

// targetCounts reports whether a transfer exists, and the node is the one to report on its target client.
func targetCounts(state *fsm.State, node string, s api.TargetState) bool {
	t := state.Transfer(s.Transfer)
	if t == nil || t.Index != s.Created {
		return false
	}
	client := state.Client(t.TargetClient)
	return client != nil && client.Login.NodeID == node && client.Login.Epoch == s.Epoch
}

func hasPort(t *fsm.Transfer) bool {
	return t.Kind == api.TransferTCP || t.Kind == api.TransferUDP || t.Kind == api.TransferSOCKS5
}

func (r *Registry) report(ctx context.Context, c *rpc.Request[api.ListenerReportRequest]) (none rpc.None, err error) {
	b := c.Body
	if id := c.Caller.Identity; id != nil && id.Name != b.NodeID {
		return none, api.Errorf(api.Forbidden, "the node %q speaks only for itself, not for %.80q", id.Name, b.NodeID)
	}
	if n := max(len(b.States), len(b.Targets), len(b.Unreachable)); n > api.MaxListeners {
		return none, api.Errorf(api.BadRequest, "a report with a list of %d: want at most %d", n, api.MaxListeners)
	}
	state, err := r.env.Store.Linearizable(ctx)
	if err != nil {
		return none, err
	}
	if !state.Registered(b.NodeID, b.ConnectionID) {
		return none, api.Errorf(api.StaleGeneration, "the registration of node %.80q has ended", b.NodeID)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.Number == 0 {
		r.nodes[b.NodeRef] = &reports{states: map[string]api.ListenerState{}, targets: map[string]api.TargetState{}}
	}
	heard := r.nodes[b.NodeRef]
	if heard == nil || heard.next != b.Number {
		return none, api.Errorf(api.Conflict, "the leader lacks earlier reports of node %s: report all listeners again", b.NodeID)
	}
	heard.next++
	for _, s := range b.States {
		if counts(state, b.NodeID, s) {
			s.Address, s.Error = short(s.Address), short(s.Error)
			heard.states[s.Transfer] = s
		}
	}
	for _, s := range b.Targets {
		if targetCounts(state, b.NodeID, s) {
			heard.targets[s.Transfer] = s
		}
	}
	heard.unreachable = nil
	for _, u := range b.Unreachable {
		if state.Registered(u.NodeID, u.ConnectionID) {
			heard.unreachable = append(heard.unreachable, api.UnreachableNode{NodeRef: u.NodeRef, Error: short(u.Error)})
		}
	}
	return none, nil
}

// short bounds a client's text, and keeps it on one line.
func short(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, clip.Valid(text, maxText))
}

func (r *Registry) list(ctx context.Context, c *rpc.Request[api.ListenerListRequest]) (answer api.ListenerListAnswer, err error) {
	if n := len(c.Body.Transfers); n > api.MaxListeners {
		return answer, api.Errorf(api.BadRequest, "a request for %d port forwards: want at most %d", n, api.MaxListeners)
	}
	state, err := feature.Read(ctx, r.env, c)
	if err != nil {
		return answer, err
	}
	answer.Listeners, answer.Targets = map[string][]api.Listener{}, map[string]string{}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range c.Body.Transfers {
		t := state.Transfer(id)
		if t == nil {
			continue
		}
		answer.Targets[id] = r.targetOf(state, t)
		if hasPort(t) {
			answer.Listeners[id] = r.listenersOf(state, t)
		}
	}
	return answer, nil
}

// targetOf returns the status of a transfer's target. The caller holds r.mu.
func (r *Registry) targetOf(state *fsm.State, t *fsm.Transfer) string {
	var n *fsm.Node
	if client := state.Client(t.TargetClient); client != nil {
		n = state.Node(client.Login.NodeID)
	}
	if n == nil {
		return api.TargetOffline
	}
	switch heard := r.nodes[api.NodeRef{NodeID: n.ID, ConnectionID: n.ConnectionID}]; {
	case heard == nil || !targetCounts(state, n.ID, heard.targets[t.ID]):
		return api.TargetUnknown
	case heard.targets[t.ID].Forbidden:
		return api.TargetForbidden
	}
	return api.TargetOnline
}

// listenersOf returns the listening client's port, or that of each online node. The caller holds r.mu.
func (r *Registry) listenersOf(state *fsm.State, t *fsm.Transfer) (list []api.Listener) {
	if t.ListenClient == "" {
		for _, n := range state.Nodes() {
			if n.Status == fsm.NodeOnline {
				l := r.heardFrom(state, n, t)
				l.NodeID = n.ID
				list = append(list, l)
			}
		}
	} else if client := state.Client(t.ListenClient); client != nil {
		if n := state.Node(client.Login.NodeID); n != nil {
			list = append(list, r.heardFrom(state, n, t))
		}
	}
	if list == nil {
		return []api.Listener{{Status: api.ListenerOffline}}
	}
	return list
}

func (r *Registry) heardFrom(state *fsm.State, n *fsm.Node, t *fsm.Transfer) api.Listener {
	var s api.ListenerState
	if heard := r.nodes[api.NodeRef{NodeID: n.ID, ConnectionID: n.ConnectionID}]; heard != nil {
		s = heard.states[t.ID]
	}
	switch {
	case !counts(state, n.ID, s):
	case s.Error != "":
		return api.Listener{Status: api.ListenerFailed, Error: s.Error}
	case s.Address != "":
		return api.Listener{Status: api.ListenerOpen, Address: s.Address}
	}
	return api.Listener{Status: api.ListenerUnknown}
}
