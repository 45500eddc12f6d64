package history

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node is a store behind a real frame server.
type node struct {
	*Store
	t       *testing.T
	address string
	config  Config
	stop    func()

	serving atomic.Pointer[wire.Handlers]
	deafTo  sync.Map     // names of requests that fail
	skew    atomic.Int64 // of the clock
	full    atomic.Bool  // the volume
}

func newNodes(t *testing.T, size int) (nodes []*node) {
	var members []api.Member
	for i := range size {
		n, name := &node{t: t}, fmt.Sprint("k", i+1)
		n.listen()
		n.config = Config{
			Dir: t.TempDir(), MaxBytes: 2 * MinBytes, CallAt: n.client(api.RoleKeeper, name).CallAt,
			Self: func() string { return name }, Members: func() []api.Member { return members },
			now:  func() time.Time { return time.Now().Add(time.Duration(n.skew.Load())) },
			free: func(uintptr) (int64, error) { return int64(oneIf(!n.full.Load())) << 40, nil }, Round: 25 * time.Millisecond, closing: time.Minute,
		}
		nodes, members = append(nodes, n), append(members, api.Member{ID: name, Name: name, Address: n.address, Voter: true})
	}
	return nodes
}

func startNodes(t *testing.T, size int) []*node {
	nodes := newNodes(t, size)
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.awaitValues(0)
	}
	return nodes
}

func (n *node) listen() {
	l, err := simnet.Listen("127.0.0.1:0")
	must(n.t, err)
	n.address = l.Addr().String()
	server, err := transport.NewServer(transport.ServerConfig{
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			return caller, &wire.Response{Data: []byte("{}")}, nil
		},
		Invoker: wire.Config{Handler: func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
			handlers := n.serving.Load()
			if _, deaf := n.deafTo.Load(req.Name); deaf || handlers == nil {
				return nil, api.ErrNotReady
			}
			return access.Guard(access.Judge, *handlers, nil)(ctx, req)
		}},
	})
	must(n.t, err)
	background(n.t, func(ctx context.Context) {
		if err := server.Serve(ctx, l); ctx.Err() == nil {
			n.t.Error(err)
		}
	})
}

func (n *node) client(role, id string) *transport.Client {
	c, err := transport.NewClient(transport.ClientConfig{
		Dial: simnet.DialContext, Endpoints: []string{n.address}, Hello: api.HelloRequest{Role: role, ID: id},
		DialTimeout: time.Minute, Invoker: wire.Config{PingTimeout: time.Minute}, // CallAt makes only one attempt
	})
	must(n.t, err)
	n.t.Cleanup(func() { must(n.t, c.Close()) })
	return c
}

func (n *node) start() {
	n.Store = New(n.config)
	n.serving.Store(new(n.Handlers()))
	n.stop = background(n.t, func(ctx context.Context) { n.Run(ctx); n.serving.Store(nil) })
}

func (n *node) wipe() {
	n.stop()
	must(n.t, os.Remove(n.replica.path()))
}

func (n *node) add(values ...Value) {
	n.t.Helper()
	must(n.t, n.Append(n.t.Context(), values))
}

func (n *node) read(req api.HistoryReadRequest) api.HistoryReadAnswer {
	n.t.Helper()
	answer, err := n.Read(n.t.Context(), req)
	must(n.t, err)
	return answer
}

// wantAll checks all values of item 1.
func (n *node) wantAll(values ...Value) {
	n.t.Helper()
	equal(n.t, n.read(api.HistoryReadRequest{Item: 1}), api.HistoryReadAnswer{Values: values})
}

func (n *node) awaitValues(count int64) {
	n.t.Helper()
	eventually(n.t, func() bool { return n.replica.caughtUp() && n.replica.usage.Load().Values == count })
}

// at returns a value of item 1.
func at(clock int) Value {
	return Value{Item: 1, Clock: int64(clock), NS: 7, Value: fmt.Sprint("v", clock)}
}

// series returns count values of item 1 with texts of that size.
func series(first, count, size int) (values []Value) {
	for i := range count {
		values = append(values, Value{Item: 1, Clock: int64(first + i), Value: strings.Repeat("x", size)})
	}
	return values
}

// setClocks moves the clocks of a majority, and waits until those nodes follow.
func setClocks(skew time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.skew.Store(int64(skew))
	}
	for _, n := range nodes {
		eventually(n.t, func() bool { return n.clock.known() && (time.Until(n.clock.now())-skew).Abs() < maxSkew })
	}
}

// deafen makes the nodes fail one kind of request from other nodes.
func deafen(name string, nodes ...*node) {
	for _, n := range nodes {
		n.deafTo.Store(name, true)
	}
}

func background(t *testing.T, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func eventually(t *testing.T, ok func() bool) {
	t.Helper()
	testkit.Eventually(t, "the condition", ok)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %.600s, want %.600s", fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want))
	}
}
