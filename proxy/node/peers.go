package node

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

var errNoFiles = refusal(stream.Failed, "the node is near its limit of open files")

// peers holds the connections to the other nodes.
type peers struct {
	cfg         Config
	credentials credentials
	secret      []byte // the keys of incoming plain connections derive from it

	mu      sync.Mutex
	pools   map[api.NodeRef]*pools // nil after close
	closing sync.WaitGroup

	reach      reach
	keyHolders sync.Map // node id to the *api.Identity that fetched its key for plain connections
}

func newPeers(cfg Config, c credentials) *peers {
	return &peers{cfg: cfg, credentials: c, secret: []byte(rand.Text()), pools: make(map[api.NodeRef]*pools)}
}

// keyFor returns the key of the plain connections from the node with this fingerprint.
func (p *peers) keyFor(fingerprint string) []byte {
	mac := hmac.New(sha256.New, p.secret)
	mac.Write([]byte(fingerprint))
	return mac.Sum(nil)
}

// get returns the connections to a node, or nil if that node is offline.
func (p *peers) get(id string) *pools {
	p.mu.Lock()
	defer p.mu.Unlock()
	node := p.cfg.Directory.Node(id)
	if !node.Online() || p.pools == nil {
		return nil
	}
	if p.pools[node.NodeRef] == nil {
		to := p.peer(node)
		p.pools[node.NodeRef] = newPools(func(plain bool) stream.PoolOptions {
			return stream.PoolOptions{Dial: func(ctx context.Context) (*stream.Conn, error) { return to.dial(ctx, plain) }}
		})
		p.pools[node.NodeRef].byPlain[false].SetWarm(warmStreams)
	}
	return p.pools[node.NodeRef]
}

func (p *peers) peer(node *api.Node) *peer {
	hello := tunnel.Hello{Type: tunnel.ConnectionNode, TerminalID: p.cfg.ID}.Encode()
	return &peer{node: node, credentials: p.credentials, files: p.cfg.Files, hello: hello, reach: &p.reach}
}

// prune closes the pools of registrations that have ended.
func (p *peers) prune() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ref, pools := range p.pools {
		if node := p.cfg.Directory.Node(ref.NodeID); !node.Online() || node.NodeRef != ref {
			delete(p.pools, ref)
			p.closing.Go(pools.close)
		}
	}
}

func (p *peers) close() {
	p.mu.Lock()
	for _, pools := range p.pools {
		p.closing.Go(pools.close)
	}
	p.pools = nil
	p.mu.Unlock()
	p.closing.Wait()
}

// peer dials one registration of another node.
type peer struct {
	node        *api.Node
	credentials credentials
	hello       []byte
	files       *relay.Files
	reach       *reach
	key         atomic.Pointer[[]byte] // of plain connections
}

func (p *peer) dial(ctx context.Context, plain bool) (conn *stream.Conn, err error) {
	if !p.files.Take(1) {
		return nil, errNoFiles
	}
	if plain {
		conn, err = p.dialPlain(ctx)
	} else {
		conn, err = stream.Dial(ctx, p.node.ServiceAddr, p.credentials.toward(p.node), p.hello, nil)
	}
	if err != nil {
		p.files.Give(1)
		p.reach.doubt(p.node.NodeRef)
		return nil, err
	}
	conn.OnClose(func() { p.files.Give(1) })
	return conn, nil
}

func (p *peer) dialPlain(ctx context.Context) (*stream.Conn, error) {
	if p.key.Load() == nil {
		key, err := p.fetchKey(ctx)
		if err != nil {
			return nil, err
		}
		p.key.Store(&key)
	}
	return stream.Dial(ctx, p.node.ServiceAddr, nil, p.hello, *p.key.Load())
}

func (p *peer) fetchKey(ctx context.Context) ([]byte, error) {
	inv, _, err := tunnel.Dial(ctx, p.node.ServiceAddr, p.credentials.toward(p.node), wire.Config{CallTimeout: strangerTime})
	if err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer inv.Stop(nil)
	wg.Go(func() { _ = inv.Serve(ctx) }) // the call reports a broken connection
	resp, err := inv.Call(ctx, tunnel.NodeKey, nil, nil)
	if err != nil {
		return nil, err
	}
	return resp.Data, nil
}
