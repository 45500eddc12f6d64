package ctl

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// listenerWait is how long a new transfer's listeners may take to report.
const listenerWait = 3 * time.Second

// listedTransfer is a transfer with the states of its ports. A transfer by host name has none.
type listedTransfer struct {
	api.TransferView
	Listeners []api.Listener `json:"listeners,omitempty"`
}

// withListeners asks for the states of the transfers' ports. Older keepers know none.
func (a *app) withListeners(ctx context.Context, transfers []api.TransferView) ([]listedTransfer, error) {
	list := make([]listedTransfer, 0, len(transfers))
	for part := range slices.Chunk(transfers, api.MaxListeners) {
		var answer api.ListenerListAnswer
		request := api.ListenerListRequest{Transfers: each(part, func(v api.TransferView) string { return v.ID })}
		err := a.read(ctx, api.ListenerList, request, &answer)
		if err != nil && !errors.Is(err, api.ErrUnknownRequest) {
			return nil, err
		}
		for _, v := range part {
			listeners := answer.Listeners[v.ID]
			if listeners == nil && v.Kind != api.TransferHTTP && v.Kind != api.TransferTLS {
				listeners = []api.Listener{{Status: api.ListenerUnknown}}
			}
			list = append(list, listedTransfer{v, listeners})
		}
	}
	return list, nil
}

func hasListener(listeners []api.Listener, status string) bool {
	return slices.ContainsFunc(listeners, func(l api.Listener) bool { return l.Status == status })
}

// describeListeners words the states. Nodes with the same state share their words.
func describeListeners(listeners []api.Listener) string {
	var states []string
	nodes := map[string][]string{}
	for _, l := range listeners {
		state := l.Status
		switch l.Status {
		case api.ListenerOpen:
			state = "listening on " + l.Address
		case api.ListenerFailed:
			state = "cannot listen: " + l.Error
		}
		if nodes[state] == nil {
			states = append(states, state)
		}
		nodes[state] = append(nodes[state], l.NodeID)
	}
	return strings.Join(each(states, func(state string) string {
		return strings.TrimSpace(strings.Join(nodes[state], ",") + " " + state)
	}), "; ")
}

func listenersCell(listeners []api.Listener) cell {
	c := cell{text: describeListeners(listeners)}
	if listeners == nil {
		c.text = "by host name"
	}
	if hasListener(listeners, api.ListenerFailed) || hasListener(listeners, api.ListenerOffline) {
		c.style = bad
	}
	return c
}

// transferAdded waits for the listeners of a new transfer, and says what has become of them.
func (a *app) transferAdded(ctx context.Context, spec api.TransferSpec) error {
	if spec.Kind == api.TransferHTTP || spec.Kind == api.TransferTLS {
		return a.done("transfer", spec.ID, "added")
	}
	listeners, err := a.awaitListeners(ctx, spec.ID)
	if err != nil {
		a.warn("cannot ask whether the port is open: %v", err)
	}
	if listeners == nil {
		listeners = []api.Listener{{Status: api.ListenerUnknown}}
	}
	down := hasListener(listeners, api.ListenerFailed)
	err = a.answer(view{JSON: map[string]any{"transfer": spec.ID, "result": "added", "listeners": listeners}, Text: func(t *text) {
		switch {
		case down:
			t.Line("transfer %s added, but its port is not open: %s", spec.ID, describeListeners(listeners))
		case hasListener(listeners, api.ListenerOffline):
			t.Line("transfer %s added, but nothing listens: its listener is offline", spec.ID)
		case hasListener(listeners, api.ListenerUnknown):
			t.Line(`transfer %s added, but its port is not confirmed: "zeroctl transfer list" shows later reports`, spec.ID)
		default:
			t.Line("transfer %s added: %s", spec.ID, describeListeners(listeners))
		}
	}})
	if err == nil && down {
		return unhealthy("the listener of transfer %s keeps trying: free or permit the port, or delete the transfer", spec.ID)
	}
	return err
}

// awaitListeners returns once no listener is unknown, or after listenerWait.
func (a *app) awaitListeners(ctx context.Context, id string) ([]api.Listener, error) {
	pauses := wait.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond}
	for began := time.Now(); ; {
		var answer api.ListenerListAnswer
		if err := a.read(ctx, api.ListenerList, api.ListenerListRequest{Transfers: []string{id}}, &answer); err != nil {
			return nil, err
		}
		listeners := answer.Listeners[id]
		if !hasListener(listeners, api.ListenerUnknown) || time.Since(began) > listenerWait || !wait.Sleep(ctx, pauses.Next()) {
			return listeners, nil
		}
	}
}
