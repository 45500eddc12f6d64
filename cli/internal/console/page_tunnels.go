package console

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// maxRows bounds a table, and maxListed the rows that the console reads to fill it.
	maxRows   = 200
	maxListed = 5000
)

// readAll reads a list page by page, up to maxListed rows. more means that there are further rows.
func readAll[A, T any](r *request, name string, body func(api.Page) any, rows func(A) ([]T, string)) (all []T, more bool, err error) {
	for page := (api.Page{}); len(all) < maxListed; {
		answer, err := read[A](r, name, body(page))
		if err != nil {
			return nil, false, err
		}
		items, next := rows(answer)
		all = append(all, items...)
		page.Cursor = next
		if next == "" || len(items) == 0 {
			return all, false, nil
		}
	}
	return all, true, nil
}

// Tunnels is the page of nodes, clients, transfers and services.
type Tunnels struct {
	Nodes     List[*api.Node]         `json:"nodes"`
	Clients   List[*api.TunnelClient] `json:"clients"`
	Transfers List[Transfer]          `json:"transfers"`
	Services  List[*api.Service]      `json:"services"`

	names map[string]string // by client id
}

// Transfer is a transfer with the state of its ports.
type Transfer struct {
	api.TransferView
	Listeners []api.Listener `json:"listeners,omitempty" doc:"absent if the nodes serve it by host name"`
	Tone      string         `json:"tone" doc:"ok: its ends are online and its ports open; else warning, critical or unknown"`
	Condition string         `json:"condition" doc:"the tone in words"`
}

func loadTunnels(r *request) (*Tunnels, error) {
	p := &Tunnels{names: map[string]string{}}
	nodes, err := read[api.NodeListAnswer](r, api.TunnelNodeList, struct{}{})
	if err != nil {
		return nil, err
	}
	p.Nodes = listOf(keep(nodes.Nodes, func(n *api.Node) bool { return r.matches(n.NodeID, n.ServiceAddr) }), maxRows, false, nil)

	clients, more, err := readAll(r, api.TunnelClientList, func(p api.Page) any { return api.TunnelClientListRequest{Page: p} },
		func(a api.TunnelClientListAnswer) ([]*api.TunnelClient, string) { return a.Clients, a.Next })
	p.Clients = listOf(keep(clients, func(c *api.TunnelClient) bool {
		p.names[c.ClientID] = c.Name
		login := cmp.Or(c.Login, &api.Login{})
		return r.matches(c.Name, c.ClientID, c.TunnelID, login.NodeID, login.RemoteAddr)
	}), maxRows, more, err)

	transfers, more, err := readAll(r, api.TransferList, func(p api.Page) any { return api.TransferListRequest{Page: p} },
		func(a api.TransferListAnswer) ([]api.TransferView, string) { return a.Transfers, a.Next })
	listed := listOf(keep(transfers, func(t api.TransferView) bool {
		return r.matches(t.ID, t.ListenAddr, t.TargetAddr, t.ListenClientID, t.TargetClientID, p.Name(t.ListenClientID), p.Name(t.TargetClientID))
	}), maxRows, more, err)
	p.Transfers = List[Transfer]{r.withListeners(listed.Items), listed.More, listed.Error}

	services, more, err := readAll(r, api.ServiceList, func(p api.Page) any { return api.ServiceListRequest{Page: p} },
		func(a api.ServiceListAnswer) ([]*api.Service, string) { return a.Services, a.Next })
	p.Services = listOf(keep(services, func(s *api.Service) bool {
		texts := []string{s.Name}
		for _, h := range s.Hosts {
			texts = append(texts, h.Host)
		}
		return r.matches(texts...)
	}), maxRows, more, err)
	return p, nil
}

// withListeners asks the leader, which alone knows whether the transfers' ports are open.
func (r *request) withListeners(views []api.TransferView) []Transfer {
	var ask api.ListenerListRequest
	for _, v := range views {
		ask.Transfers = append(ask.Transfers, v.ID)
	}
	var known api.ListenerListAnswer
	err := r.needLeader()
	if err == nil && len(views) > 0 {
		known, err = read[api.ListenerListAnswer](r, api.ListenerList, ask)
	}
	transfers := make([]Transfer, len(views))
	for i, v := range views {
		t := Transfer{TransferView: v, Listeners: known.Listeners[v.ID], Tone: toneOK, Condition: "listening"}
		if v.Kind == api.TransferHTTP || v.Kind == api.TransferTLS {
			t.Condition = "target online"
		} else if len(t.Listeners) == 0 {
			t.Listeners = []api.Listener{{Status: api.ListenerUnknown, Error: explain(err)}}
		}
		has := func(status string) bool {
			return slices.ContainsFunc(t.Listeners, func(l api.Listener) bool { return l.Status == status })
		}
		switch {
		case !r.Live:
			t.Tone, t.Condition, t.Listeners = toneUnknown, "unknown", nil
		case has(api.ListenerFailed):
			t.Tone, t.Condition = toneCritical, "port not open"
		case known.Targets[v.ID] == api.TargetForbidden:
			t.Tone, t.Condition = toneCritical, "target forbidden"
		case v.TargetNodeID == "":
			t.Tone, t.Condition = toneWarning, "target offline"
		case has(api.ListenerOffline):
			t.Tone, t.Condition = toneWarning, "listener offline"
		case has(api.ListenerUnknown):
			t.Tone, t.Condition = toneUnknown, "port unknown"
		}
		transfers[i] = t
	}
	return transfers
}

// Name is the name that a client gave itself, or its id.
func (t *Tunnels) Name(client string) string { return cmp.Or(t.names[client], client) }

// Valid counts a service's tokens that are not revoked.
func (*Tunnels) Valid(s *api.Service) int {
	return len(keep(s.Tokens, func(t api.ServiceToken) bool { return !t.Revoked }))
}
