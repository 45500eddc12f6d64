package transport

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// zones is three keepers with TLS that relay, and a caller's paths to them. Keeper 0 leads at first.
type zones struct {
	t           *testing.T
	tls         *tls.Config
	addresses   []string
	servers     []*Server
	there, back [3]simnet.Path
	follows     [3]atomic.Int32              // whom each keeper takes for the leader; -1: nobody
	command     atomic.Pointer[wire.Invoker] // the newest at any keeper
	dialled     sync.Map                     // has the caller's local addresses
}

func newZones(t *testing.T, roundTrip time.Duration, tune func(keeper int, cfg *ServerConfig)) *zones {
	simnet.SetDelay(time.Millisecond)
	serverTLS, clientTLS := certificates(t)
	clientTLS.ServerName = "127.0.0.1"
	z := &zones{t: t, tls: clientTLS, addresses: []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}}
	peers := testClient(t, ClientConfig{Endpoints: z.addresses, Dial: simnet.DialContext, TLS: clientTLS, Hello: api.HelloRequest{Role: api.RoleKeeper, ID: "k"}})
	for i, address := range z.addresses {
		z.there[i].Delay, z.back[i].Delay = roundTrip/2, roundTrip/2
		cfg := z.keeper(i)
		cfg.Detours = &Detours{Leader: func() api.LeaderHint { return z.leader(i) }, Peers: peers, TLS: serverTLS}
		if tune != nil {
			tune(i, &cfg)
		}
		s, err := NewServer(cfg)
		z.must(err)
		l, err := simnet.Listen(address)
		z.must(err)
		z.servers = append(z.servers, s)
		background(t, func(ctx context.Context) error { return s.Serve(ctx, tls.NewListener(l, serverTLS)) })
	}
	return z
}

func (z *zones) must(err error) {
	z.t.Helper()
	if err != nil {
		z.t.Fatal(err)
	}
}

func (z *zones) leader(keeper int) api.LeaderHint {
	if l := z.follows[keeper].Load(); l >= 0 {
		return api.LeaderHint{ID: fmt.Sprint("k", l), Address: z.addresses[l], Term: uint64(l) + 1}
	}
	return api.LeaderHint{}
}

func (z *zones) keeper(i int) ServerConfig {
	id := fmt.Sprint("k", i)
	return ServerConfig{
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			data, err := json.Marshal(api.HelloAnswer{MemberID: id, Name: id, Leader: z.leader(i)})
			return caller, &wire.Response{Data: data}, err
		},
		OnConnect: func(inv *wire.Invoker) {
			if inv.Principal().ConnectionType == wire.ConnectionCommand {
				z.command.Store(inv)
			}
		},
		Invoker: wire.Config{Handler: func(context.Context, *wire.Request) (*wire.Response, error) {
			switch leader := z.leader(i); leader.ID {
			case id:
				return nil, nil
			case "":
				return nil, api.ErrNoLeader
			default:
				data, err := json.Marshal(leader)
				return nil, errors.Join(&api.Error{Code: api.NotLeader, Data: string(data)}, err)
			}
		}},
	}
}

// caller has the timing of an agent. An order takes it five seconds.
func (z *zones) caller() ClientConfig {
	return ClientConfig{
		Endpoints: z.addresses, TLS: z.tls, BackoffMax: 100 * time.Millisecond,
		Invoker: wire.Config{PingInterval: 250 * time.Millisecond, PingTimeout: 500 * time.Millisecond},
		Handler: func(ctx context.Context, _ *wire.Request) (*wire.Response, error) {
			wait.Sleep(ctx, 5*time.Second)
			return nil, ctx.Err()
		},
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			i := slices.Index(z.addresses, address)
			conn, err := simnet.DialOver(ctx, address, &z.there[i], &z.back[i])
			if err == nil {
				z.dialled.Store(conn.LocalAddr().String(), nil)
			}
			return conn, err
		},
		DialOver: func(ctx context.Context, _ string, relay func(context.Context) (net.Conn, error)) (Dialled, error) {
			conn, err := relay(ctx)
			if err != nil {
				return Dialled{}, err
			}
			secure := tls.Client(conn, z.tls)
			return Dialled{Conn: secure}, secure.HandshakeContext(ctx)
		},
	}
}

func (z *zones) link(cfg ClientConfig) *Client {
	c := testClient(z.t, cfg)
	background(z.t, c.Run)
	return c
}

// beat sends heartbeats for d, and returns the longest time from the sending of an answered one to the next answer.
func (z *zones) beat(c *Client, d time.Duration) (longest time.Duration) {
	last := time.Now()
	for end := last.Add(d); time.Now().Before(end); wait.Sleep(z.t.Context(), 20*time.Millisecond) {
		inv, sent := c.CommandConnection(), time.Now()
		if inv == nil {
			continue
		}
		if _, err := inv.Call(within(z.t, time.Second), "Beat", nil, nil); err == nil {
			longest, last = max(longest, time.Since(last)), sent
			wait.Sleep(z.t.Context(), 380*time.Millisecond-time.Since(sent))
		}
	}
	return max(longest, time.Since(last))
}

func relayedBy(c *Client) string {
	_, name, _ := c.Detour()
	return name
}

func TestBrokenLinkCostsNoLease(t *testing.T) {
	times := lease.For(lease.Default)
	proof := times.Beat / 2 // a heartbeat may wait that long at the leader
	for roundTrip, most := range map[time.Duration]time.Duration{
		2 * time.Millisecond: times.Lease - times.Fence - proof, 40 * time.Millisecond: times.Lease - times.Fence - proof, 130 * time.Millisecond: times.Lease - proof,
	} {
		simnet.Run(t, fmt.Sprint(roundTrip), func(t *testing.T) {
			z := newZones(t, roundTrip, nil)
			c := z.link(z.caller())
			z.beat(c, 8*time.Second)
			for i := range 6 {
				time.AfterFunc(time.Second+time.Duration(i)*times.Beat/6, func() {
					for _, p := range [][]*simnet.Path{{&z.there[0]}, {&z.back[0]}, {&z.there[0], &z.back[0]}}[i%3] {
						p.Drop(3 * time.Second)
					}
				})
				if got := z.beat(c, 10*time.Second); got >= most || relayedBy(c) != "" {
					t.Errorf("cut %d: a lease was renewed after %v, want less than %v; afterwards %q relays", i, got, most, relayedBy(c))
				}
			}
			direct := c.CommandConnection()
			z.beat(c, 10*time.Second)
			if c.CommandConnection() != direct {
				t.Error("a sound connection was replaced")
			}
		})
	}
}

func TestDetourLastsAndEnds(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		z := newZones(t, 2*time.Millisecond, nil)
		z.there[0].Drop(80 * time.Second)
		end := time.Now().Add(80 * time.Second)
		c := z.link(z.caller())
		z.beat(c, 10*time.Second)
		relayed, trial := z.command.Load(), drill.KeeperTrials(c, []api.Voter{{ID: "k0", Address: z.addresses[0]}}, "")[0]
		who := relayed.Principal()
		if _, own := z.dialled.Load(who.Remote.String()); !own || who.ID != "p1" || who.TLS == nil {
			t.Errorf("the leader sees %+v", who)
		}
		_, err := trial.Try(t.Context())
		z.must(err)
		z.beat(c, time.Minute)
		if _, err := trial.Try(t.Context()); err == nil {
			t.Error("a lasting detour is not reported")
		}
		wait.Sleep(t.Context(), time.Until(end))
		_, err = relayed.Call(t.Context(), "Order", nil, nil) // it outlasts the return to the direct route
		z.must(err)
		if relayedBy(c) != "" || !z.command.Load().Principal().Hello.Overlaps {
			t.Errorf("%q still relays, or the leader was not told to keep the older connection", relayedBy(c))
		}
		z.beat(c, time.Second)
		if left := len(z.servers[1].relays) + len(z.servers[2].relays); left != 0 || relayed.Err() == nil {
			t.Errorf("%d relays are left, and the leader's end has the error %v", left, relayed.Err())
		}
	})
}

func TestPlainCallerDoesNotPassForItsFollower(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		z := newZones(t, 2*time.Millisecond, nil)
		z.there[0].Drop(time.Hour)
		cfg := z.caller()
		cfg.DialOver = func(ctx context.Context, _ string, relay func(context.Context) (net.Conn, error)) (Dialled, error) {
			first, err := relay(ctx) // as for a handshake that fails
			if err != nil {
				return Dialled{}, err
			}
			first.Close()
			conn, err := relay(ctx)
			return Dialled{Conn: conn}, err
		}
		c := z.link(cfg)
		z.beat(c, time.Second)
		if !c.Connected() || z.command.Load().Principal().TLS != nil || c.CommandConnection().Principal().TLS != nil {
			t.Error("there is no connection, or one end sees the follower's TLS")
		}
		_, err := c.Stream(t.Context(), z.addresses[1], connectionRelayed, wire.Meta{}.With(metaOrigin, "192.0.2.1:1"))
		if !errors.Is(err, api.ErrForbidden) {
			t.Errorf("a proxy names another's address: %v", err)
		}
	})
}

func TestCallsTakeADetour(t *testing.T) {
	for name, tune := range map[string]func(int, *ServerConfig){
		"relayed":    nil,
		"no relays":  func(_ int, cfg *ServerConfig) { cfg.Detours = nil },
		"no room":    func(_ int, cfg *ServerConfig) { cfg.MaxConns = relayShare - 1 },
		"a stranger": func(_ int, cfg *ServerConfig) { cfg.Stranger = func(p wire.Principal) bool { return p.ID == "p1" } },
		"the leader refuses": func(i int, cfg *ServerConfig) {
			if i == 0 {
				cfg.Detours = nil
			}
		},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			z := newZones(t, 2*time.Millisecond, tune)
			z.there[0].Drop(5 * time.Second)
			c := testClient(t, z.caller())
			if _, err := c.Call(within(t, 4*time.Second), "Beat", nil, nil); (err == nil) != (tune == nil) {
				t.Errorf("while the link is broken: %v", err)
			}
			_, err := c.Call(t.Context(), "Beat", nil, nil)
			z.must(err)
			wait.Sleep(t.Context(), 15*time.Second)
			if left := len(z.servers[1].relays) + len(z.servers[2].relays); left != 0 {
				t.Errorf("%d relays are left", left)
			}
		})
	}
}

func TestLinkLeavesKeeperWithoutLeader(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		z := newZones(t, 2*time.Millisecond, nil)
		c := z.link(z.caller())
		z.beat(c, 2*time.Second)
		z.there[1].Drop(time.Hour)
		for i, leader := range []int32{-1, 1, 1} {
			z.follows[i].Store(leader)
		}
		if got := z.beat(c, 3*time.Second); got > 600*time.Millisecond || relayedBy(c) != "k2" {
			t.Errorf("no answer for %v, and %q relays", got, relayedBy(c))
		}
	})
}

func TestLinkSoonAfterGap(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		z := newZones(t, 2*time.Millisecond, nil)
		c := z.link(z.caller())
		for d := time.Second; d <= 10*time.Second; d += d / 4 {
			z.beat(c, 4*time.Second)
			for i := range z.there {
				z.there[i].Drop(d)
				z.back[i].Drop(d)
			}
			if late := z.beat(c, d+2*time.Second) - d; late > 250*time.Millisecond {
				t.Errorf("an answer came %v after a gap of %v", late, d)
			}
		}
	})
}

func TestElectionIsAwaitedWithFewDials(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		z := newZones(t, 2*time.Millisecond, nil)
		elect := func(leader int32) {
			for i := range z.follows {
				z.follows[i].Store(leader)
			}
		}
		elect(-1)
		c := z.link(z.caller())
		wait.Sleep(t.Context(), 2*time.Second)
		elect(2)
		_, err := c.Call(within(t, 50*time.Millisecond), "Beat", nil, nil)
		z.must(err)
		dials := 0
		for range z.dialled.Range {
			dials++
		}
		if dials > 25 {
			t.Errorf("%d dials", dials)
		}
	})
}
