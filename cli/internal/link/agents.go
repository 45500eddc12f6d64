package link

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// defaultPeers is the default of Caller.MaxConns for a Peers.
const defaultPeers = 16

// Peers calls the agents' failsafe ports, and checks that the agent of the wanted datasource answers.
// It needs no keeper. Until the fleet is closed, it reaches an agent without an identity by the token.
type Peers struct {
	network Network
	caller  Caller
	token   func() (string, error)

	mu      sync.Mutex
	clients map[api.Peer]*transport.Client // nil after Close
}

// Peers returns a client for agents. token is read for each new plain connection, and may be nil.
func (n Network) Peers(c Caller, token func() (string, error)) *Peers {
	return &Peers{network: n, caller: c, token: token, clients: map[api.Peer]*transport.Client{}}
}

// To returns the way to one agent.
func (p *Peers) To(agent api.Peer) rpc.Sender {
	return func(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
		client, err := p.client(agent)
		if err != nil {
			return nil, err
		}
		return client.CallAt(ctx, agent.Listen, name, meta, body)
	}
}

// Try logs in over a new connection, because an open one outlives a new firewall rule or a changed token.
func (p *Peers) Try(ctx context.Context, agent api.Peer) error {
	client, err := p.client(agent)
	if err == nil {
		_, err = client.Try(ctx, agent.Listen)
	}
	return err
}

// Connect opens the connection that To uses, unless it is open. To a distant agent, a login takes longer than a round of
// failsafe may.
func (p *Peers) Connect(ctx context.Context, agent api.Peer) error {
	client, err := p.client(agent)
	if err == nil {
		_, err = client.Greet(ctx, agent.Listen)
	}
	return err
}

// Close closes all connections.
func (p *Peers) Close() error {
	p.mu.Lock()
	clients := p.clients
	p.clients = nil
	p.mu.Unlock()
	var err error
	for _, client := range clients {
		err = errors.Join(err, client.Close())
	}
	return err
}

// client returns the agent's own client. At the limit, any other agent's client makes room.
func (p *Peers) client(agent api.Peer) (*transport.Client, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		return nil, transport.ErrClientClosed
	}
	if client := p.clients[agent]; client != nil {
		return client, nil
	}
	for other, client := range p.clients {
		if len(p.clients) < cmp.Or(p.caller.MaxConns, defaultPeers) {
			break
		}
		delete(p.clients, other)
		_ = client.Close() // its callers get the error
	}
	client, err := transport.NewClient(transport.ClientConfig{
		Endpoints: []string{agent.Listen}, Hello: p.caller.Hello, Token: p.token, Logger: p.caller.Logger,
		DialPeer: func(ctx context.Context, _ string) (transport.Dialled, error) { return p.dial(ctx, agent) },
	})
	if err == nil {
		p.clients[agent] = client
	}
	return client, err
}

// dial falls back to a plain connection only if the agent speaks no TLS. A refused certificate is final.
func (p *Peers) dial(ctx context.Context, agent api.Peer) (transport.Dialled, error) {
	n := p.network
	changed, plain := n.Trust.Changed(), p.token != nil && n.mode() != api.TrustClosed
	if _, enrolled := n.Trust.Identity(); enrolled {
		d, err := n.dialProved(ctx, agent.Listen, api.RoleAgent)
		if err == nil && d.Peer.Datasource != agent.Address {
			d.Conn.Close()
			return transport.Dialled{}, api.Errorf(api.IdentityMismatch, "the agent of %s answers in the place of %s: correct --advertise",
				d.Peer.Datasource, agent.Address)
		}
		if !plain || !errors.Is(err, ErrNoTLS) {
			return d, err
		}
	} else if !plain {
		return transport.Dialled{}, api.Errorf(api.PlainRefused, "this %s has no certificate and no valid token for the agents: give it a join file, or %s",
			p.caller.Hello.Role, p.tokenFlag())
	}
	d, err := n.dialPlain(ctx, agent.Listen, true)
	d.Outdated = func(ctx context.Context) error { return p.awaitChange(ctx, changed) }
	return d, err
}

func (p *Peers) tokenFlag() string {
	if p.caller.Hello.Role == api.RoleProxy {
		return "--lend-token-ref"
	}
	return "--peer-token-ref"
}

// awaitChange gives up a plain connection at the next change of the roster, after which both sides may have an identity.
func (p *Peers) awaitChange(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-changed:
	case <-ctx.Done():
		return ctx.Err()
	}
	if p.network.Trust.Mode() == api.TrustClosed {
		return api.Errorf(api.PlainRefused, "the fleet was closed")
	}
	return nil
}
