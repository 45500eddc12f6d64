package node

import (
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

const patience = 20 * time.Second

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "4") // the slow tests only wait for timers
	goleak.VerifyTestMain(m)
}

type rig struct {
	*testing.T
	*keeper
	wg    sync.WaitGroup
	nodes []*Node
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	r := &rig{T: t, keeper: newKeeper()}
	t.Cleanup(r.wg.Wait)
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) until(what string, holds func() bool) {
	r.Helper()
	testkit.Patience(patience).Eventually(r, what, holds)
}

func next[T any](r *rig, c <-chan T) (v T) {
	r.Helper()
	select {
	case v = <-c:
	case <-time.After(patience):
		r.Fatal("nothing arrived")
	}
	return v
}

func (r *rig) listen() net.Listener {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.Cleanup(func() { ln.Close() })
	return ln
}

func serveEach(ln net.Listener, serve func(net.Conn)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
		wg.Go(func() { defer conn.Close(); serve(conn) })
	}
}

func (r *rig) echo() string {
	ln := r.listen()
	r.wg.Go(func() { serveEach(ln, func(c net.Conn) { io.Copy(c, c) }) })
	return ln.Addr().String()
}

type testNode struct {
	*Node
	isolate func() // from the keeper, for so long that the node doubts its registration
}

func (r *rig) node(id string, tune ...func(*Config)) testNode {
	door, port := r.listen(), r.listen()
	link, isolate := context.WithCancel(context.Background())
	isolated := make(chan struct{})
	r.wg.Go(func() { r.serve(link, door); close(isolated) })
	keepers, err := transport.NewClient(transport.ClientConfig{
		Endpoints: []string{door.Addr().String()}, Hello: api.HelloRequest{Role: api.RoleNode, ID: id},
		Dial: func(_ context.Context, network, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(link, network, address)
		},
	})
	r.must(err)
	cfg := Config{
		ID: id, Address: port.Addr().String(), Dir: r.TempDir(), Directory: directory.New(keepers, nil),
		Logger: hclog.New(&hclog.LoggerOptions{Name: id, Output: r.Output()}),
	}
	for _, f := range tune {
		f(&cfg)
	}
	n, err := New(cfg)
	r.must(err)
	// The registration's clock stands still, because a busy machine must not look like a silent keeper or a paused node.
	var clock moment
	clock.set(lease.Now())
	n.registration.now = clock.get
	server := ingress.New(ingress.Config{Tunnel: n.ServeTunnel, Plain: n.ServePlain, PlainMagic: stream.Magic, TLS: n.ServeTLS, HTTP: n.ServeHTTP})
	var running sync.WaitGroup
	running.Go(func() { server.Serve(port) })
	running.Go(func() { n.dir.Run(r.Context()) })
	running.Go(func() { n.Run(r.Context()) })
	r.Cleanup(func() {
		port.Close()
		running.Wait()
		server.Close()
		keepers.Close()
		isolate()
		r.until("every descriptor is returned", func() bool { return server.Counters.Open.Load() == 0 })
	})
	r.until("the node is ready", func() bool { return n.Ready() == nil })
	r.nodes = append(r.nodes, n)
	r.caughtUp()
	return testNode{n, func() {
		isolate()
		next(r, isolated)
		clock.set(clock.get().Add(doubtAfter + api.NodeBeat))
	}}
}

// caughtUp waits until every node has the keeper's rows. A busy machine can miss the bound of a node's own recheck.
func (r *rig) caughtUp() {
	r.Helper()
	for _, n := range r.nodes {
		r.until(n.cfg.ID+" has caught up", func() bool { return n.dir.Sync(r.Context()) == nil })
	}
}

// metric waits until a metric has a value.
func (r *rig) metric(n testNode, name, label string, want float64) {
	r.Helper()
	registry := prometheus.NewPedanticRegistry()
	r.must(registry.Register(n.Metrics()))
	r.until(name+" "+label+" is right", func() bool {
		families, err := registry.Gather()
		r.must(err)
		for _, f := range families {
			for _, m := range f.Metric {
				if f.GetName() == "zero_node_"+name && (label == "" || m.Label[0].GetValue() == label) {
					return m.GetCounter().GetValue()+m.GetGauge().GetValue() == want
				}
			}
		}
		return false
	})
}

// forbiddenTarget is what a terminal says that it will not dial.
const forbiddenTarget = "forbidden.test:22"

// terminal is one command tunnel of a client.
type terminal struct {
	*rig
	tunnel.LoginAnswer
	id       tunnel.Identity
	address  string
	inv      *wire.Invoker
	server   stream.Server
	changes  chan struct{}
	goodbyes chan tunnel.Goodbye
	tokens   chan tunnel.NewToken
	diskFull atomic.Bool // refuse the next token
}

func on[B any](f func(B) error) wire.Handler {
	return rpc.Handle(func(_ context.Context, req *rpc.Request[B]) (rpc.None, error) { return rpc.None{}, f(req.Body) }, nil)
}

func (r *rig) dial(n testNode) *terminal {
	c := &terminal{rig: r, address: n.cfg.Address, changes: make(chan struct{}, 1), goodbyes: make(chan tunnel.Goodbye, 1), tokens: make(chan tunnel.NewToken, 8)}
	var err error
	c.inv, _, err = tunnel.Dial(r.Context(), c.address, tunnel.TLS(n.registration.record.Fingerprint), wire.Config{Handler: wire.Handlers{
		tunnel.Changed:   on(func(struct{}) error { signal(c.changes); return nil }),
		tunnel.Kick:      on(func(g tunnel.Goodbye) error { c.goodbyes <- g; return nil }),
		tunnel.TargetOut: on(c.supply),
		tunnel.TargetCheck: rpc.Handle(func(context.Context, *rpc.Request[tunnel.Targets]) (tunnel.Targets, error) {
			return tunnel.Targets{Addresses: []string{forbiddenTarget}}, nil
		}, nil),
		tunnel.Token: on(func(t tunnel.NewToken) error {
			c.tokens <- t
			if c.diskFull.Swap(false) {
				return errors.New("the disk is full")
			}
			return nil
		}),
	}.Serve})
	r.must(err)
	r.wg.Go(func() { c.inv.Serve(r.Context()) })
	return c
}

func (c *terminal) call(name string, meta wire.Meta, body, answer any) error {
	return rpc.Call(c.Context(), c.inv.Call, name, meta, body, answer)
}

func (r *rig) register(n testNode) (id tunnel.Identity) {
	r.must(r.dial(n).call("/client/Register", nil, struct{}{}, &id))
	return id
}

func (c *terminal) tryLogin(id tunnel.Identity, instance string) error {
	c.id = id
	return c.call(tunnel.Login, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: id.Token, Instance: instance}, &c.LoginAnswer)
}

func (r *rig) login(n testNode, id tunnel.Identity, instance string) *terminal {
	r.Helper()
	c := r.dial(n)
	r.must(c.tryLogin(id, instance))
	c.await(func(tunnel.Listing) bool { return true })
	return c
}

func (r *rig) join(n testNode) *terminal { return r.login(n, r.register(n), "first") }

// await lists again only after a push.
func (c *terminal) await(holds func(tunnel.Listing) bool) {
	c.Helper()
	for {
		var list tunnel.Listing
		c.must(c.call(tunnel.TransferList, nil, struct{}{}, &list))
		if holds(list) {
			return
		}
		next(c.rig, c.changes)
	}
}

func (c *terminal) connect(ctx context.Context, kind string, plain bool) (*stream.Conn, error) {
	trust := tunnel.TLS()
	if plain {
		trust = nil
	}
	return stream.Dial(ctx, c.address, trust, tunnel.Hello{Type: kind, TerminalID: c.id.ClientID, ConnectionID: c.ConnectionID}.Encode(), c.Key)
}

func (c *terminal) supply(d tunnel.Demand) error {
	conn, err := c.connect(c.Context(), wire.ConnectionTarget, d.Plain)
	if err == nil {
		c.wg.Go(func() { c.server.Serve(c.Context(), conn, c.deliver) })
	}
	return err
}

func (c *terminal) deliver(s *stream.Stream, header, first []byte) {
	open, err := tunnel.DecodeOpen(header)
	if err != nil || open.Epoch != c.Epoch || open.Network == "none" {
		c.Errorf("the login with epoch %d got %+v, %v", c.Epoch, open, err)
	}
	conn, err := net.Dial("tcp", open.Address)
	if err != nil {
		s.Fail(refusal(stream.Unreachable, "%v", err))
		return
	}
	conn.Write(first)
	stream.Join(c.Context(), s, conn.(*net.TCPConn), stream.Meter{})
}

// open opens a stream to an echo server and checks the first bytes. Only a socks5 transfer may obey address.
func (c *terminal) open(transfer, address string, plain bool) (*stream.Stream, error) {
	c.Helper()
	pool := stream.NewPool(stream.PoolOptions{Dial: func(ctx context.Context) (*stream.Conn, error) { return c.connect(ctx, wire.ConnectionListen, plain) }})
	defer pool.Close()
	s, err := pool.Open(c.Context(), tunnel.Open{Transfer: transfer, Network: "none", Address: address, Hops: maxHops}.Encode(), []byte("first"))
	if err != nil {
		return nil, err
	}
	c.Cleanup(func() { s.Close() })
	if got, err := io.ReadAll(io.LimitReader(s, 5)); string(got) != "first" {
		c.Fatalf("the echo is %q, %v", got, err)
	}
	return s, nil
}

// finish checks that a stream carries data and a half-close.
func (r *rig) finish(s *stream.Stream, err error) {
	r.Helper()
	r.must(err)
	defer s.Close()
	_, err = s.Write([]byte("last"))
	r.must(errors.Join(err, s.CloseWrite()))
	if got, err := io.ReadAll(s); string(got) != "last" || err != nil {
		r.Fatalf("the echo is %q, %v", got, err)
	}
}

func (r *rig) transfer(spec api.TransferSpec, target *terminal) {
	r.commit(func() {
		r.rows.Transfers[spec.ID] = &api.Transfer{TransferSpec: spec, TargetClientID: target.id.ClientID, Index: r.rows.Index}
	})
	r.caughtUp()
}

// pair makes two clients with the transfer "echo".
func (r *rig) pair(from, to testNode, plain bool) (listener, target *terminal) {
	listener, target = r.join(from), r.join(to)
	r.transfer(api.TransferSpec{ID: "echo", Kind: api.TransferTCP, ListenClientID: listener.id.ClientID, TargetAddr: r.echo(), Plain: plain}, target)
	listener.await(func(l tunnel.Listing) bool { return len(l.Listens) == 1 })
	target.await(func(l tunnel.Listing) bool { return l.Targets == 1 && len(l.Listens) == 0 })
	return listener, target
}
