package keepertest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/cluster/internal/testdir"
	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// Group is a group of keepers that stops with the test.
type Group struct {
	Members  []*Member
	Operator *transport.Client // knows all members
	t        testing.TB
}

// Member is one keeper.
type Member struct {
	Name, Address string
	Node          *cluster.Node
	Keeper        *keeper.Keeper
}

// Start runs size keepers and waits until their leader has recorded all of them.
func Start(t testing.TB, size int, tune ...func(*keeper.Config)) *Group {
	t.Helper()
	return StartTrusted(t, make([]*trust.Holder, size), tune...)
}

// StartTrusted is Start with one keeper for each Holder. Frames may use TLS, and a certificate gives its identity.
// Raft stays plain, and nobody is refused for the mode, because the programs' ports do that.
func StartTrusted(t testing.TB, holders []*trust.Holder, tune ...func(*keeper.Config)) *Group {
	t.Helper()
	return StartFrom(t, nil, holders, tune...)
}

// StartFrom is StartTrusted. With a saved state, it restores one keeper as zerokeeper restore does.
func StartFrom(t testing.TB, saved *fsm.State, holders []*trust.Holder, tune ...func(*keeper.Config)) *Group {
	t.Helper()
	var listeners []net.Listener
	var addresses []string
	for range holders {
		l, err := simnet.Listen("127.0.0.1:0")
		must(t, err)
		listeners, addresses = append(listeners, l), append(addresses, l.Addr().String())
	}
	g := &Group{t: t}
	for i, l := range listeners {
		g.Members = append(g.Members, start(t, fmt.Sprint("k", i+1), l, addresses, holders[i], saved, tune))
	}
	g.Operator = client(t, nil, api.HelloRequest{Role: api.RoleOperator, ID: "dba"}, addresses...)
	for _, m := range g.Members {
		Eventually(t, m.Name+" is recorded", func() bool {
			state := g.State()
			return state.ClusterID() != "" && state.Member(m.Node.ID()) != nil
		})
	}
	return g
}

func start(t testing.TB, name string, l net.Listener, group []string, holder *trust.Holder, saved *fsm.State, tune []func(*keeper.Config)) *Member {
	m := &Member{Name: name, Address: l.Addr().String()}
	peers := client(t, holder, api.HelloRequest{Role: api.RoleKeeper, ID: name, Address: m.Address}, group...)
	mux, err := transport.NewMux(l, transport.MuxConfig{TLS: holder.ServerTLS()})
	must(t, err)
	frames, zabbix := mux.Match(transport.PrefixFrames), mux.Match(transport.PrefixZabbix)
	cfg := cluster.DefaultConfig()
	cfg.Name, cfg.Advertise, cfg.Listener, cfg.Peers = name, m.Address, mux.Match(transport.PrefixRaft), cluster.PeersOver(peers)
	timeout := 10 * time.Millisecond // a single keeper waits for nobody
	if cfg.Dev = len(group) == 1; !cfg.Dev {
		timeout, cfg.BootstrapExpect, cfg.Join, cfg.DataDir = 2*time.Second, len(group), group, testdir.InMemory(t)
	}
	if saved != nil {
		cfg.Dev, cfg.BootstrapExpect, cfg.DataDir = false, 1, testdir.InMemory(t)
		suspended, err := fsm.Suspend(saved)
		must(t, err)
		_, err = cluster.Restore(cfg, suspended)
		must(t, err)
	}
	cfg.Dial, cfg.DiskTimeout = simnet.Dial, Patience
	cfg.Timing = cluster.Timing{Heartbeat: timeout, Election: timeout, Lease: timeout, Commit: 5 * time.Millisecond}
	run(t, mux.Serve)
	m.Node, err = cluster.Open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { must(t, m.Node.Close(Within(t))) })
	config := keeper.Config{Store: m.Node, Group: m.Node, Leadership: m.Node, Peer: peers, Dev: true, Trust: holder}
	for _, f := range tune {
		f(&config)
	}
	m.Keeper, err = keeper.New(config)
	must(t, err)
	server, err := transport.NewServer(transport.ServerConfig{
		Agent: op0Store(m.Keeper), Hello: proving(holder, m.Keeper.Hello), Invoker: wire.Config{Handler: m.Keeper.Handler()},
		OnConnect: m.Keeper.Connected, OnClose: func(inv *wire.Invoker, _ error) { m.Keeper.Closed(inv) },
	})
	must(t, err)
	run(t, func(ctx context.Context) error { return server.Serve(ctx, frames) })
	run(t, func(ctx context.Context) error { m.Keeper.Monitor().Serve(ctx, zabbix); return nil })
	run(t, func(ctx context.Context) error {
		if err := m.Keeper.Run(ctx); !strings.Contains(fmt.Sprint(err), "it was removed") {
			return err
		}
		return nil
	})
	return m
}

// op0Store returns a keeper's store for op 0. In a bubble it hides the methods for batches, because a server starts its epoll loop
// for them, and a goroutine that waits in epoll stops simulated time.
func op0Store(k *keeper.Keeper) transport.PlainOps {
	if simnet.Simulated() {
		return struct{ transport.PlainOps }{k.Sections()}
	}
	return k.Sections()
}

// run runs f until the test's cleanup.
func run(t testing.TB, f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := f(ctx); err != nil && ctx.Err() == nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); running.Wait() })
}

func client(t testing.TB, holder *trust.Holder, hello api.HelloRequest, endpoints ...string) *transport.Client {
	return clientOver(t, dialAs(holder), hello, endpoints)
}

func clientOver(t testing.TB, dial dialer, hello api.HelloRequest, endpoints []string) *transport.Client {
	cfg := transport.ClientConfig{
		Endpoints: endpoints, Hello: hello, Dial: simnet.DialContext, DialPeer: dial,
		BackoffMin: 2 * time.Millisecond, BackoffMax: 20 * time.Millisecond, GreyTime: 50 * time.Millisecond,
		// In real time a handshake or a ping may take seconds, and Try and CallAt make only one attempt.
		DialTimeout: Patience, Invoker: wire.Config{PingTimeout: Patience},
	}
	c, err := transport.NewClient(cfg)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

// Client returns a client with this member as its only endpoint.
func (m *Member) Client(t testing.TB, role string) *transport.Client {
	return client(t, nil, api.HelloRequest{Role: role, ID: "test"}, m.Address)
}

// Leader waits for a keeper that answers as the leader.
func (g *Group) Leader() (leader *Member) {
	g.t.Helper()
	Eventually(g.t, "a keeper leads", func() bool {
		for _, m := range g.Members {
			if _, err := g.Operator.CallAt(Within(g.t), m.Address, api.ProxyList, wire.Meta{{Key: api.MetaConsistency, Value: "leader"}}, nil); err == nil {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

// State returns the leader's applied state.
func (g *Group) State() *fsm.State { return g.Leader().Node.State() }

// Ask sends an operator's request in a session, so that a change of leader does not repeat it.
// A body of type []byte is JSON text.
func (g *Group) Ask(name string, body, answer any) error {
	if text, ok := body.([]byte); ok {
		body = json.RawMessage(text)
	}
	return rpc.Call(Within(g.t), g.Operator.NewSession().Do, name, nil, body, answer)
}

// Must is Ask for a request that must succeed.
func (g *Group) Must(name string, body, answer any) {
	g.t.Helper()
	must(g.t, g.Ask(name, body, answer))
}

// WantCode fails the test unless err has that code.
func WantCode(t testing.TB, what string, err error, want api.Code) {
	t.Helper()
	if code, msg := api.CodeOf(err); code != want {
		t.Errorf("%s: code %d (%s), want %d (%s)", what, code, msg, want, want)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
