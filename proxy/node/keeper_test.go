package node

import (
	"context"
	"encoding/json"
	"net"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// keeper imitates the leader, which this layer cannot import. jepsen/suites/relays uses real keepers.
type keeper struct {
	loseLogins atomic.Bool // commit each login, but answer with an error

	mu          sync.Mutex
	rows        api.DirectoryUpdate
	changed     chan struct{}
	listeners   map[string]api.ListenerState // nil: as a new leader
	targets     map[string]api.TargetState
	unreachable map[string][]api.UnreachableNode // by the reporting node
}

func newKeeper() *keeper {
	return &keeper{changed: make(chan struct{}), targets: map[string]api.TargetState{}, unreachable: map[string][]api.UnreachableNode{}, rows: api.DirectoryUpdate{
		Full: true, Nodes: map[string]*api.Node{}, Clients: map[string]*api.TunnelClient{}, Transfers: map[string]*api.Transfer{},
	}}
}

// commit changes the rows as one log entry.
func (k *keeper) commit(change func()) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rows.Index++
	change()
	close(k.changed)
	k.changed = make(chan struct{})
	return k.rows.Index
}

func (k *keeper) client(id string) api.TunnelClient {
	k.mu.Lock()
	defer k.mu.Unlock()
	return *k.rows.Clients[id]
}

func (k *keeper) expire(node string) {
	k.rows.Nodes[node].Status = api.NodeLost
	for _, c := range k.rows.Clients {
		if c.Login != nil && c.Login.NodeID == node {
			c.Login, c.Ended = nil, api.EndedNodeGone
		}
	}
}

func write[B any](k *keeper, apply func(B)) wire.Handler {
	return rpc.Handle(func(_ context.Context, req *rpc.Request[B]) (api.TunnelLoginAnswer, error) {
		answer := api.TunnelLoginAnswer{Epoch: k.commit(func() { apply(req.Body) })}
		if req.Raw.Name == api.TunnelLogin && k.loseLogins.Load() {
			return answer, api.Errorf(api.Common, "the answer was lost")
		}
		return answer, nil
	}, nil)
}

func (k *keeper) handlers() wire.Handlers {
	return wire.Handlers{
		api.Hello: rpc.Handle(func(context.Context, *rpc.Request[api.HelloRequest]) (api.HelloAnswer, error) {
			return api.HelloAnswer{Version: api.ProtocolVersion}, nil
		}, nil),
		api.DirectoryFetch:      rpc.Handle(k.fetch, nil),
		api.ListenerReport:      rpc.Handle(k.listenerReport, nil),
		api.TunnelNodeHeartbeat: rpc.Handle(k.heartbeat, nil),
		api.TunnelNodeOnline:    write(k, func(r api.NodeRecord) { k.rows.Nodes[r.NodeID] = &api.Node{NodeRecord: r, Status: api.NodeOnline} }),
		api.TunnelNodeOffline:   write(k, func(r api.NodeRef) { k.expire(r.NodeID) }),
		api.TunnelRegister: write(k, func(r api.TunnelRegisterRequest) {
			k.rows.Clients[r.ClientID] = &api.TunnelClient{ClientID: r.ClientID, TunnelID: r.TunnelID, TokenDigest: r.TokenDigest}
		}),
		api.TunnelLogin: write(k, func(r api.TunnelLoginRequest) {
			k.rows.Clients[r.ClientID].Login = &api.Login{NodeID: r.Node.NodeID, ConnectionID: r.ConnectionID, Epoch: k.rows.Index, Instance: r.Instance}
		}),
		api.TunnelLogout: write(k, func(r api.LoginRef) {
			if c := k.rows.Clients[r.ClientID]; c != nil && c.Login != nil && c.Login.ConnectionID == r.ConnectionID {
				c.Login, c.Ended = nil, api.EndedClosed
			}
		}),
		api.TunnelTokenSet: write(k, func(r api.TunnelTokenSetRequest) {
			c := k.rows.Clients[r.ClientID]
			c.TokenDigest, c.Rotating = r.TokenDigest, false
		}),
	}
}

func (k *keeper) listenerReport(_ context.Context, req *rpc.Request[api.ListenerReportRequest]) (rpc.None, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if req.Body.Number == 0 {
		k.listeners = map[string]api.ListenerState{}
	} else if k.listeners == nil {
		return rpc.None{}, api.ErrConflict
	}
	for _, s := range req.Body.States {
		k.listeners[s.Transfer] = s
	}
	for _, s := range req.Body.Targets {
		k.targets[s.Transfer] = s
	}
	k.unreachable[req.Body.NodeID] = req.Body.Unreachable
	return rpc.None{}, nil
}

func (k *keeper) heartbeat(_ context.Context, req *rpc.Request[api.NodeRef]) (rpc.None, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.rows.Nodes[req.Body.NodeID].Online() {
		return rpc.None{}, api.ErrStaleGeneration
	}
	return rpc.None{}, nil
}

func (k *keeper) fetch(ctx context.Context, req *rpc.Request[api.DirectoryRequest]) (rpc.Text, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if changed := k.changed; req.Body.Wait && req.Body.After.Index == k.rows.Index {
		k.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		k.mu.Lock()
	}
	data, err := json.Marshal(k.rows)
	return rpc.Text(data), err
}

// serve answers one node until ctx ends.
func (k *keeper) serve(ctx context.Context, ln net.Listener) {
	context.AfterFunc(ctx, func() { ln.Close() })
	serveEach(ln, func(conn net.Conn) {
		if inv, err := wire.NewInvoker(conn, wire.Principal{}, wire.Config{Handler: k.handlers().Serve}); err == nil {
			inv.Serve(ctx)
		}
	})
}
