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

// listeners holds the states of the node's own ports and of its clients' ports, for the leader.
type listeners struct {
	changed chan struct{}

	mu     sync.Mutex
	states map[string]api.ListenerState // by transfer
	unsent map[string]api.ListenerState
}

func newListeners() *listeners {
	return &listeners{changed: make(chan struct{}, 1), states: map[string]api.ListenerState{}, unsent: map[string]api.ListenerState{}}
}

// set notes the open port of a transfer, or the problem. epoch is that of the listening client's login, or 0 for the node's own port.
func (t *listeners) set(transfer *api.Transfer, epoch uint64, address, problem string) {
	s := api.ListenerState{Transfer: transfer.ID, Created: transfer.Index, Epoch: epoch, Address: clip(address), Error: clip(problem)}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.states[s.Transfer] != s {
		t.states[s.Transfer], t.unsent[s.Transfer] = s, s
		signal(t.changed)
	}
}

func clip(text string) string { return strings.Clone(text[:min(len(text), maxListenerText)]) }

// follow forgets the states of deleted transfers.
func (t *listeners) follow(u directory.Update) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, change := range u.Transfers {
		old := change.Old
		if old != nil && t.states[old.ID].Created == old.Index && (change.New == nil || change.New.Index != old.Index) {
			delete(t.states, old.ID)
			delete(t.unsent, old.ID)
		}
	}
}

// take returns the states for the next report. With all, the leader has none of them.
func (t *listeners) take(all bool) (states []api.ListenerState, held int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if all {
		t.unsent = maps.Clone(t.states)
	}
	for id, s := range t.unsent {
		if len(states) == api.MaxListeners {
			signal(t.changed)
			break
		}
		states = append(states, s)
		delete(t.unsent, id)
	}
	return states, len(t.states)
}

// reportListeners keeps the leader informed until ctx ends. After any failure it starts again with all states.
func (n *Node) reportListeners(ctx context.Context) {
	var report api.ListenerReportRequest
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
		var held int
		if report.States, held = n.listeners.take(report.Number == 0); held == 0 {
			continue
		}
		call, cancel := context.WithTimeout(ctx, doubtAfter)
		err := n.dir.ReportListeners(call, report)
		cancel()
		if report.Number, pause = report.Number+1, reportPause; err == nil {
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
			p.Bound, p.Error = clip(p.Bound), clip(p.Error)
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
