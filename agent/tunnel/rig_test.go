package tunnel

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 30 * time.Second

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// serveTCP serves connections until ctx ends, and returns the address.
func serveTCP(ctx context.Context, serve func(*net.TCPConn)) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			context.AfterFunc(ctx, func() { conn.Close() })
			go serve(conn.(*net.TCPConn))
		}
	}()
	return l.Addr().String()
}

// rig is two scripted nodes and one client. The client is both listener and target, and a transfer's id is its target.
// The package jepsen/suites/relays tests the client with real nodes.
type rig struct {
	*testing.T
	a, b   *scriptedNode
	opts   Options
	route  route
	client *Client // the last that was started
	echo   string
	events map[string]chan Event
	late   time.Duration // the client's patience; long, so that a busy machine causes no move

	mu      sync.Mutex
	token   string
	listing protocol.Listing
	leave   *scriptedNode
	tunnel  *wire.Invoker            // of the last login
	spare   *wire.Invoker            // the last standby
	ports   map[string]protocol.Port // by node and transfer
}

type scriptedNode struct {
	protocol.Node
	rig     *rig
	ctx     context.Context
	kill    context.CancelFunc
	frozen  sync.RWMutex // stops the answers on command tunnels
	server  stream.Server
	targets *stream.Pool
}

const testEpoch = 7

func newRig(t *testing.T) *rig {
	t.Parallel()
	r := &rig{T: t, token: "first", late: patience, events: map[string]chan Event{}}
	for _, kind := range []string{Registered, Online, Standby, Offline, Listening, Closed} {
		r.events[kind] = make(chan Event, 100)
	}
	r.a, r.b = r.newNode("a"), r.newNode("b")
	r.listing.Nodes = []protocol.Node{r.a.Node, r.b.Node}
	r.echo = serveTCP(t.Context(), func(c *net.TCPConn) { io.Copy(c, c); c.Close() })
	r.opts = Options{Dir: t.TempDir(), Nodes: []string{r.a.Address}, Allow: []string{r.echo}, OnEvent: func(e Event) { r.events[e.Kind] <- e }}
	return r
}

func (r *rig) newNode(id string) *scriptedNode {
	cert := must(auth.Pinned(filepath.Join(r.TempDir(), "key")))
	n := &scriptedNode{rig: r, Node: protocol.Node{ID: id, Fingerprint: auth.Fingerprint(cert.Leaf), Available: true}}
	n.ctx, n.kill = context.WithCancel(r.Context())
	n.targets = stream.NewPool(stream.PoolOptions{Ask: func(context.Context) error { return r.call(protocol.TargetOut, protocol.Demand{}) }})
	r.Cleanup(n.targets.Close)
	n.Address = serveTCP(n.ctx, func(tcp *net.TCPConn) {
		conn := tls.Server(stream.Socket(tcp), &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{stream.ALPN, protocol.ALPN}})
		conn.Handshake()
		if conn.ConnectionState().NegotiatedProtocol == stream.ALPN {
			n.serveStreams(conn)
		} else {
			must(wire.NewInvoker(freezable{conn, &n.frozen}, wire.Principal{}, wire.Config{Handler: n.answer})).Serve(n.ctx)
		}
	})
	return n
}

type freezable struct {
	net.Conn
	frozen *sync.RWMutex
}

func (c freezable) Write(b []byte) (int, error) {
	c.frozen.RLock()
	defer c.frozen.RUnlock()
	return c.Conn.Write(b)
}

func (n *scriptedNode) answer(ctx context.Context, req *wire.Request) (*wire.Response, error) {
	r := n.rig
	r.mu.Lock()
	defer r.mu.Unlock()
	var answer any
	var login protocol.LoginRequest
	json.Unmarshal(req.Body, &login)
	switch {
	case req.Name == protocol.Register:
		answer = protocol.Identity{ClientID: "client", Token: r.token, TunnelID: "1", AuthCode: "code"}
	case req.Name == protocol.TransferList:
		r.listing.Leave = r.leave == n
		answer = r.listing
	case req.Name == protocol.Listening && r.ports == nil:
		return nil, api.ErrUnknownRequest // as from an older node
	case req.Name == protocol.Listening:
		var report protocol.Ports
		json.Unmarshal(req.Body, &report)
		for _, p := range report.Ports {
			r.ports[n.ID+" "+p.Transfer] = p
		}
	case login.Token != r.token:
		return nil, api.ErrUnauthenticated
	case req.Name == protocol.Standby:
		r.spare = wire.FromContext(ctx)
	case req.Name == protocol.Login:
		r.tunnel = wire.FromContext(ctx)
		answer = protocol.LoginAnswer{NodeID: n.ID, Epoch: testEpoch, Key: []byte(n.ID)}
	}
	return &wire.Response{Data: must(json.Marshal(answer))}, nil
}

func (n *scriptedNode) serveStreams(conn net.Conn) {
	var hello protocol.Hello
	c, err := stream.Accept(conn, func(b []byte) ([]byte, error) { return []byte(n.ID), json.Unmarshal(b, &hello) })
	if err != nil {
		return
	}
	if hello.Type == wire.ConnectionTarget {
		n.targets.Put(c)
		return
	}
	n.server.Serve(n.ctx, c, func(s *stream.Stream, header, first []byte) {
		open := must(protocol.DecodeOpen(header))
		open.Epoch = testEpoch
		open.Network = "tcp"
		if open.Address == "" {
			open.Network, open.Address = open.Transfer[:3], open.Transfer[3:]
		}
		if out, err := n.targets.Open(n.ctx, open.Encode(), first); err != nil {
			s.Fail(err)
		} else {
			stream.Bridge(n.ctx, s, out, stream.Meter{})
		}
	})
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) call(name string, body any) error {
	var inv *wire.Invoker
	r.locked(func() { inv = r.tunnel })
	return rpc.Call(r.Context(), inv.Call, name, nil, body, nil)
}

// start runs a client that must end with the given error.
func (r *rig) start(want error) (stop func(), ended chan struct{}) {
	ctx, cancel := context.WithTimeout(r.Context(), 2*patience)
	client, ended := must(New(r.opts)), make(chan struct{})
	r.client, client.patience, client.opts.route = client, r.late, r.route
	go func() {
		defer close(ended)
		if err := client.Run(ctx); !errors.Is(err, want) {
			r.Errorf("Run returned %v, want %v", err, want)
		}
	}()
	stop = func() { cancel(); <-ended }
	r.Cleanup(stop)
	return stop, ended
}

func (r *rig) online() (stop func()) {
	r.Helper()
	stop, _ = r.start(nil)
	r.await(Online)
	return stop
}

func (r *rig) await(kind string) (e Event) {
	r.Helper()
	select {
	case e = <-r.events[kind]:
	case <-time.After(patience):
		r.Fatalf("no event %q", kind)
	}
	return e
}

func (r *rig) push(listens ...protocol.Listen) {
	r.locked(func() { r.listing.Listens = listens })
	r.call(protocol.Changed, nil)
}

func (r *rig) listen(kind, target string) (address string) {
	r.push(protocol.Listen{Transfer: kind + target, Type: kind, Address: "127.0.0.1:0"})
	return r.await(Listening).Address
}

func (r *rig) dial(network, address string) net.Conn {
	conn := must(net.Dial(network, address))
	conn.SetDeadline(time.Now().Add(patience))
	r.Cleanup(func() { conn.Close() })
	return conn
}

func (r *rig) exchange(conn net.Conn, send, want string) {
	r.Helper()
	conn.Write([]byte(send))
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
		r.Fatalf("got %q, %v; want %q", got, err, want)
	}
}
