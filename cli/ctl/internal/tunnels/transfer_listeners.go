package tunnels

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// listenerWait is how long a new transfer's listeners and target client may take to report.
const listenerWait = 3 * time.Second

// listedTransfer is a transfer with the states of its ports and its target. A transfer by host name has no ports.
type listedTransfer struct {
	api.TransferView
	Listeners []api.Listener `json:"listeners,omitempty"`
	Target    string         `json:"targetStatus,omitempty"`
}

// withListeners asks for the states of the transfers' ports and targets. Older keepers know none.
func withListeners(ctx context.Context, a *app.App, transfers []api.TransferView) ([]listedTransfer, error) {
	list := make([]listedTransfer, 0, len(transfers))
	for part := range slices.Chunk(transfers, api.MaxListeners) {
		var answer api.ListenerListAnswer
		request := api.ListenerListRequest{Transfers: lists.Map(part, func(v api.TransferView) string { return v.ID })}
		err := a.Conn.Read(ctx, api.ListenerList, request, &answer)
		if err != nil && !errors.Is(err, api.ErrUnknownRequest) {
			return nil, err
		}
		for _, v := range part {
			listeners := answer.Listeners[v.ID]
			if listeners == nil && v.Kind != api.TransferHTTP && v.Kind != api.TransferTLS {
				listeners = []api.Listener{{Status: api.ListenerUnknown}}
			}
			list = append(list, listedTransfer{v, listeners, answer.Targets[v.ID]})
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
	return strings.Join(lists.Map(states, func(state string) string {
		return strings.TrimSpace(strings.Join(nodes[state], ",") + " " + state)
	}), "; ")
}

// transferStateCell puts a target that fails every visitor before the ports.
func transferStateCell(v listedTransfer) text.Cell {
	c := text.Cell{Text: describeListeners(v.Listeners)}
	if v.Listeners == nil {
		c.Text = "by host name"
	}
	if hasListener(v.Listeners, api.ListenerFailed) || hasListener(v.Listeners, api.ListenerOffline) {
		c.Style = text.Bad
	}
	if v.Target == api.TargetForbidden || v.Target == api.TargetOffline {
		c.Text, c.Style = "target "+v.Target+"; "+c.Text, text.Bad
	}
	return c
}

// transferAdded waits for the listeners and the target client of a new transfer, and says what has become of them.
func transferAdded(ctx context.Context, a *app.App, spec api.TransferSpec) error {
	listeners, target, err := awaitEnds(ctx, a, spec.ID)
	if err != nil && !errors.Is(err, api.ErrUnknownRequest) {
		a.Printer.Warn("cannot ask whether the port forward works: %v", err)
	}
	if listeners == nil && spec.Kind != api.TransferHTTP && spec.Kind != api.TransferTLS {
		listeners = []api.Listener{{Status: api.ListenerUnknown}}
	}
	result := map[string]any{"transfer": spec.ID, "result": "added"}
	if listeners != nil {
		result["listeners"] = listeners
	}
	if target != "" {
		result["targetStatus"] = target
	}
	err = a.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) {
		t.Line("port forward %s added%s", spec.ID, portsOutcome(listeners))
		if target == api.TargetOffline {
			t.Line("its visitors fail until client %s is online", spec.TargetTunnelID)
		}
	}})
	switch {
	case err != nil:
		return err
	case hasListener(listeners, api.ListenerFailed):
		return exit.Unhealthyf("the listener of port forward %s keeps trying: free or permit the port, or delete the port forward", spec.ID)
	case target == api.TargetForbidden:
		return exit.Unhealthyf("every visitor of port forward %s fails, because client %s does not allow %s: change its --allow, or delete the port forward",
			spec.ID, spec.TargetTunnelID, cmp.Or(spec.TargetAddr, "any target"))
	}
	return nil
}

func portsOutcome(listeners []api.Listener) string {
	switch {
	case listeners == nil:
		return ""
	case hasListener(listeners, api.ListenerFailed):
		return ", but its port is not open: " + describeListeners(listeners)
	case hasListener(listeners, api.ListenerOffline):
		return ", but nothing listens: its listener is offline"
	case hasListener(listeners, api.ListenerUnknown):
		return `, but its port is not confirmed: "zeroctl transfer list" shows later reports`
	}
	return ": " + describeListeners(listeners)
}

// awaitEnds returns once neither a listener nor the target is unknown, or after listenerWait.
func awaitEnds(ctx context.Context, a *app.App, id string) (listeners []api.Listener, target string, err error) {
	pauses := wait.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond}
	for began := time.Now(); ; {
		var answer api.ListenerListAnswer
		if err := a.Conn.Read(ctx, api.ListenerList, api.ListenerListRequest{Transfers: []string{id}}, &answer); err != nil {
			return nil, "", err
		}
		listeners, target = answer.Listeners[id], answer.Targets[id]
		known := !hasListener(listeners, api.ListenerUnknown) && target != api.TargetUnknown
		if known || time.Since(began) > listenerWait || !wait.Sleep(ctx, pauses.Next()) {
			return listeners, target, nil
		}
	}
}
