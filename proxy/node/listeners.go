package node

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// reportEvery bounds the time until a new leader knows the listeners.
	reportEvery = time.Second
	// reportPause gathers the news of many clients into one report.
	reportPause = 10 * time.Millisecond
	// olderKeepersPause is the time between two reports to keepers that do not know the request.
	olderKeepersPause = 10 * time.Second
	maxListenerText   = 300 // bytes of an address or an error
)

// listeners holds the states of the node's own ports and of its clients' ports and targets, for the leader.
type listeners struct {
	changed chan struct{}

	mu      sync.Mutex
	ports   news[api.ListenerState]
	targets news[api.TargetState]
}

// news holds states by transfer, and knows those that the leader lacks.
type news[S comparable] struct{ states, unsent map[string]S }

func newNews[S comparable]() news[S] { return news[S]{map[string]S{}, map[string]S{}} }

func (n *news[S]) set(transfer string, s S) (changed bool) {
	if changed = n.states[transfer] != s; changed {
		n.states[transfer], n.unsent[transfer] = s, s
	}
	return changed
}

func (n *news[S]) forget(transfer string) {
	delete(n.states, transfer)
	delete(n.unsent, transfer)
}

// take returns as many unsent states as fit into a report. With all, the leader has none of the states.
func (n *news[S]) take(all bool) (states []S) {
	if all {
		n.unsent = maps.Clone(n.states)
	}
	for id, s := range n.unsent {
		if len(states) == api.MaxListeners {
			break
		}
		states = append(states, s)
		delete(n.unsent, id)
	}
	return states
}

func newListeners() *listeners {
	return &listeners{changed: make(chan struct{}, 1), ports: newNews[api.ListenerState](), targets: newNews[api.TargetState]()}
}

// set notes the open port of a transfer, or the problem. epoch is that of the listening client's login, or 0 for the node's own port.
func (t *listeners) set(transfer *api.Transfer, epoch uint64, address, problem string) {
	s := api.ListenerState{Transfer: transfer.ID, Created: transfer.Index, Epoch: epoch, Address: brief(address), Error: brief(problem)}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ports.set(s.Transfer, s) {
		signal(t.changed)
	}
}

// setTarget notes a client's answer, unless its transfer has gone or a later login has answered meanwhile.
func (t *listeners) setTarget(dir *directory.Directory, s api.TargetState) {
	t.mu.Lock()
	defer t.mu.Unlock()
	transfer, before := dir.Transfer(s.Transfer), t.targets.states[s.Transfer]
	if transfer == nil || transfer.Index != s.Created || before.Created == s.Created && before.Epoch > s.Epoch {
		return
	}
	if t.targets.set(s.Transfer, s) {
		signal(t.changed)
	}
}

func brief(text string) string { return strings.Clone(clip.Head(text, maxListenerText)) }

// follow forgets the states of deleted transfers.
func (t *listeners) follow(u directory.Update) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, change := range u.Transfers {
		old := change.Old
		if old == nil || change.New != nil && change.New.Index == old.Index {
			continue
		}
		if t.ports.states[old.ID].Created == old.Index {
			t.ports.forget(old.ID)
		}
		if t.targets.states[old.ID].Created == old.Index {
			t.targets.forget(old.ID)
		}
	}
}

// fill puts the unsent states into a report. It returns the number of all states.
func (t *listeners) fill(report *api.ListenerReportRequest) (held int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	report.States, report.Targets = t.ports.take(report.Number == 0), t.targets.take(report.Number == 0)
	if len(t.ports.unsent)+len(t.targets.unsent) > 0 {
		signal(t.changed)
	}
	return len(t.ports.states) + len(t.targets.states)
}

// reportListeners keeps the leader informed until ctx ends. After any failure it starts again with all states.
func (n *Node) reportListeners(ctx context.Context) {
	var report api.ListenerReportRequest
	var complained bool // the leader may hold unreachable nodes
	for pause := reportPause; wait.Sleep(ctx, pause); {
		select {
		case <-ctx.Done():
			return
		case <-n.listeners.changed:
		case <-time.After(reportEvery):
		}
		ref := n.registration.current()
		if ref == nil {
			continue
		}
		if report.NodeRef != *ref {
			report = api.ListenerReportRequest{NodeRef: *ref}
		}
		report.Unreachable = n.peers.reach.unreachable()
		if complained = complained || len(report.Unreachable) > 0; n.listeners.fill(&report) == 0 && !complained {
			continue
		}
		call, cancel := context.WithTimeout(ctx, doubtAfter)
		err := n.dir.ReportListeners(call, report)
		cancel()
		report.Number = report.Number + 1
		pause = reportPause
		if err == nil {
			complained = len(report.Unreachable) > 0
			continue
		}
		n.log.Debug("the leader did not take a report of the listeners", "error", err)
		report.Number = 0
		signal(n.listeners.changed)
		switch {
		case errors.Is(err, api.ErrUnknownRequest), errors.Is(err, api.ErrForbidden):
			pause = olderKeepersPause
		case !errors.Is(err, api.ErrConflict):
			pause = api.NodeBeat
		}
	}
}

// listening takes a client's news of its ports.
func (c *command) listening(_ context.Context, req *rpc.Request[tunnel.Ports]) (rpc.None, error) {
	l := c.login
	if l == nil {
		return rpc.None{}, api.Errorf(api.Unauthenticated, "log in before %s", tunnel.Listening)
	}
	l.portsMu.Lock()
	defer l.portsMu.Unlock()
	for _, p := range req.Body.Ports {
		if t := c.node.dir.Transfer(p.Transfer); t != nil && l.listensFor(t, p) {
			p.Bound, p.Error = brief(p.Bound), brief(p.Error)
			l.ports[p.Transfer] = p
		}
	}
	signal(l.woken)
	return rpc.None{}, nil
}

func (l *login) listensFor(t *api.Transfer, p tunnel.Port) bool {
	return t.ListenClientID == l.ClientID && t.Kind == p.Type && t.ListenAddr == p.Address
}

// publishPorts passes the client's ports on. A client cannot tell a transfer from an equal one that has replaced it,
// so its report holds for both.
func (l *login) publishPorts() {
	l.portsMu.Lock()
	defer l.portsMu.Unlock()
	for id, p := range l.ports {
		if t := l.node.dir.Transfer(id); t != nil && l.listensFor(t, p) {
			l.node.listeners.set(t, l.epoch, p.Bound, p.Error)
		} else {
			delete(l.ports, id)
		}
	}
}
