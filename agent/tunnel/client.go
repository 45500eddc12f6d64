package tunnel

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

var (
	// ErrNoNodes means that neither the options nor client.json name a node.
	ErrNoNodes = errors.New("the client knows no node")
	// ErrDisplaced means that another process has logged in as this client.
	ErrDisplaced = errors.New("displaced by another process with the same client id: give each client its own client.json")
	// ErrRefused means that the nodes do not accept the client's token or enrolment key.
	ErrRefused = errors.New("the client was refused")
)

// streamFiles is the number of descriptors of one stream.
const streamFiles = 2

// Client is a tunnel client.
type Client struct {
	opts   Options
	policy policy
	file   identityFile
	nodes  nodeList
	report reporter
	files  *relay.Files
	server stream.Server

	patience time.Duration // of a link without latency

	ctx   context.Context // of Run
	tasks sync.WaitGroup

	news    broadcast             // a link, a login or a listing has changed
	current atomic.Pointer[login] // has a listing; nil while offline
	newest  atomic.Pointer[login] // may still wait for its first listing
	standby atomic.Pointer[link]
	moving  atomic.Bool // a login is under way; a new standby would make the node close the tunnel of that login
}

// New checks the options. It touches neither files nor the network.
func New(opts Options) (*Client, error) {
	if opts.Dir == "" {
		return nil, errors.New("the client needs a directory for " + fileName)
	}
	if err := opts.normalize(); err != nil {
		return nil, err
	}
	allowed, err := parsePolicy(opts.Allow, opts.AllowListen)
	if err != nil {
		return nil, err
	}
	limit, err := fileLimit()
	if err != nil {
		return nil, fmt.Errorf("read the limit of open files: %w", err)
	}
	c := &Client{
		opts: opts, policy: allowed, file: identityFile{dir: opts.Dir}, patience: 750 * time.Millisecond,
		nodes: nodeList{given: opts.Nodes, trusted: opts.Fingerprints, failed: map[string]time.Time{}},
		// The other half is for idle pooled connections and the rest of the process, which may guard a database.
		files: relay.NewFiles(int(min(limit, 1<<20) / 2)),
	}
	c.report = reporter{log: opts.Logger, onEvent: opts.OnEvent, file: &c.file, quotas: map[string]quota{}}
	return c, nil
}

// Node returns the id of the node where the client is logged in, or "" while it is offline.
func (c *Client) Node() string {
	if in := c.current.Load(); in != nil && in.ctx.Err() == nil {
		return in.NodeID
	}
	return ""
}

// Run serves until ctx ends, resets all streams and returns nil. It keeps trying while no node is reachable.
// Run returns early with ErrNoNodes, ErrDisplaced, ErrRefused or an error of the directory. Call Run once.
func (c *Client) Run(ctx context.Context) error {
	lock, err := durable.Lock(c.opts.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := c.file.load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	id := c.file.get()
	if len(c.nodes.given) == 0 {
		c.nodes.given = id.Addresses
	}
	if len(c.nodes.given)+len(id.Nodes) == 0 {
		return ErrNoNodes
	}
	c.nodes.set(id.Nodes)

	var cancel context.CancelFunc
	c.ctx, cancel = context.WithCancel(ctx)
	defer c.tasks.Wait()
	defer cancel()
	c.tasks.Go(c.keepStandby)
	c.tasks.Go(c.keepListens)
	return (&presence{Client: c, instance: rand.Text(), warned: map[api.Code]time.Time{}}).keep()
}

// await reports whether the client still runs after news.
func (c *Client) await(news <-chan struct{}) bool {
	select {
	case <-news:
	case <-c.ctx.Done():
	}
	return c.ctx.Err() == nil
}

// learn takes over a list of nodes. An empty list is ignored, because a client without pins would trust any node.
func (c *Client) learn(nodes []protocol.Node) {
	if len(nodes) == 0 {
		return
	}
	c.nodes.set(nodes)
	nodes = slices.Clone(nodes)
	for i := range nodes {
		nodes[i].Available = false // a node's death must not make every client write its file
	}
	if err := c.file.update(func(id *Identity) { id.Nodes, id.Addresses = nodes, c.nodes.given }); err != nil {
		c.report.warn("cannot store the list of nodes", "error", err)
	}
}
