package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestStreamsReachTheirTarget(t *testing.T) {
	for _, test := range []struct{ across, plain bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			r := newRig(t)
			from := r.node("a")
			to := from
			if test.across {
				to = r.node("b")
			}
			listener, target := r.pair(from, to, test.plain)
			r.finish(listener.open("echo", "no address", test.plain))
			r.metric(to, "bytes_total", "up", 9)
			r.metric(to, "bytes_total", "down", 9)
			r.transfer(api.TransferSpec{ID: "socks", Kind: api.TransferSOCKS5, ListenClientID: listener.id.ClientID}, target)
			r.finish(listener.open("socks", r.echo(), false))
			target.inv.Close()
			r.metric(to, "logouts_total", closed, 1)
			if _, err := listener.open("echo", "", test.plain); codeOf(err) != stream.Offline {
				t.Errorf("an offline target: %v", err)
			}
			r.metric(from, "streams_total", resultOffline, 1)
		})
	}
}

func TestOnlyTheListenerOpensATransfer(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	listener, target := r.pair(a, a, false)
	if _, err := target.open("echo", "", false); codeOf(err) != stream.Forbidden {
		t.Errorf("a foreign transfer: %v", err)
	}
	if _, err := listener.open("echo", "", true); codeOf(err) != stream.Forbidden {
		t.Errorf("an encrypted transfer without TLS: %v", err)
	}
	if _, err := b.peers.get("a").open(t.Context(), false, tunnel.Open{Transfer: "echo", Created: 1, Hops: 1}.Encode(), nil); codeOf(err) != stream.Forbidden {
		t.Errorf("an earlier transfer with the same id: %v", err)
	}
	if _, err := r.join(a).connect(t.Context(), wire.ConnectionListen, false); err == nil {
		t.Error("a client without transfers got a connection")
	}
	for _, trust := range []*tls.Config{nil, tunnel.TLS()} {
		for _, hello := range []tunnel.Hello{
			{Type: tunnel.ConnectionNode, TerminalID: "b"},
			{Type: wire.ConnectionListen, TerminalID: listener.id.ClientID, ConnectionID: listener.ConnectionID},
		} {
			if _, err := stream.Dial(t.Context(), a.cfg.Address, trust, hello.Encode(), nil); err == nil {
				t.Errorf("%+v got a connection without a proof", hello)
			}
		}
	}
	listener.inv.Close()
	r.metric(a, "logouts_total", closed, 1)
	if _, err := listener.connect(t.Context(), wire.ConnectionListen, false); err == nil {
		t.Error("a client without a command tunnel got a connection")
	}
}

func TestOperatorsCutRunningStreams(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	for _, cut := range []func(*api.TunnelClient){
		func(*api.TunnelClient) { delete(r.rows.Transfers, "echo") },
		func(c *api.TunnelClient) { c.Login, c.Ended = nil, api.EndedKicked },
	} {
		listener, _ := r.pair(n, n, false)
		s, err := listener.open("echo", "", false)
		r.must(err)
		r.metric(n, "running_streams", "", 1)
		r.commit(func() { cut(r.rows.Clients[listener.id.ClientID]) })
		r.metric(n, "running_streams", "", 0)
		if _, err := io.ReadAll(s); err == nil {
			t.Error("the cut looks like a clean end")
		}
	}
}

func TestAUDPStreamEndsWithEitherLogin(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	for side := range 2 {
		ends := []*terminal{r.join(a), r.join(b)}
		r.transfer(api.TransferSpec{ID: "udp", Kind: api.TransferUDP, ListenClientID: ends[0].id.ClientID, TargetAddr: r.echo()}, ends[1])
		_, err := ends[0].open("udp", "", false)
		r.must(err)
		ends[side].inv.Close()
		r.metric(a, "running_streams", "", 0)
	}
}

func leave(l tunnel.Listing) bool { return l.Leave }

func TestDrainLosesNoStream(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	listener, target := r.pair(a, a, false)
	running, err := listener.open("echo", "", false)
	drained := make(chan struct{})
	r.wg.Go(func() { a.Drain(t.Context()); close(drained) })
	for _, c := range []*terminal{listener, target} {
		c.await(leave)
		r.login(b, c.id, "first")
		r.caughtUp()
		r.finish(listener.open("echo", "", false))
	}
	if err := r.dial(a).tryLogin(target.id, ""); !errors.Is(err, api.ErrNotReady) || a.Ready() == nil {
		t.Errorf("a login during the shutdown: %v", err)
	}
	listener.inv.Close()
	target.inv.Close()
	r.metric(a, "clients", "", 0)
	next(r, drained)
	r.until("only the first stream runs", func() bool { return a.Running() == 1 })
	r.finish(running, err)
}

func TestAnIsolatedNodeKeepsServing(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	listener, target := r.pair(a, a, false)
	a.isolate()
	target.await(leave)
	r.must(a.Ready())
	r.finish(listener.open("echo", "", false))
	if err := r.dial(a).tryLogin(r.register(b), ""); !errors.Is(err, api.ErrNotReady) {
		t.Errorf("a client that the node cannot know: %v", err)
	}
	r.login(b, target.id, "first")
	target.inv.Close()
	r.metric(a, "clients", "", 1)
	r.finish(listener.open("echo", "", false))
}

func TestAnExpiredNodeStartsAfresh(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	c := r.join(n)
	r.commit(func() { r.expire("a") })
	c.wantGoodbye(tunnel.Expired)
	r.metric(n, "expiries_total", "", 1)
	r.until("the node is ready again", func() bool { return n.Ready() == nil })
	r.login(n, c.id, "first")
}

func TestAPauseFences(t *testing.T) {
	r := newRegistration(Config{Logger: hclog.NewNullLogger()}, "", nil)
	now := lease.Now()
	want := func(when string, fenced bool) {
		if r.fenced(now) != fenced {
			t.Errorf("%s: fenced is not %t", when, fenced)
		}
	}
	want("at the start", false)
	now = now.Add(2 * api.NodeTTL)
	want("before the first tick", true)
	r.tick(now)
	want("after the first tick", true)
	r.renewed.set(now)
	want("after a heartbeat", false)
	now = now.Add(2 * api.NodeTTL)
	r.tick(now)
	now = now.Add(api.NodeTTL)
	want("during an outage", false)
}
