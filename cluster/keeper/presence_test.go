package keeper

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// hasty notices silence soon; who is to stay beats much more often.
var hasty = tuning{config: func(c *Config) {
	c.HeartbeatInterval, c.LostAfter, c.RemoveAfter = 20*time.Millisecond, 1500*time.Millisecond, 1500*time.Millisecond
}}

// keepBeating sends heartbeats for an actor until stopped, which must be before
// the test ends.
func (a *actor) keepBeating() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var run sync.WaitGroup
	run.Go(func() {
		for ctx.Err() == nil {
			// The test's own context ends before stop is called, when it is a cleanup.
			if _, err := a.tryBeat(); err != nil && ctx.Err() == nil && a.f.t.Context().Err() == nil {
				a.f.t.Errorf("%s: heartbeat: %v", a.id, err)
			}
			wait.Sleep(ctx, 20*time.Millisecond)
		}
	})
	return func() { cancel(); run.Wait() }
}

// status is what the keepers hold of a proxy; empty when it is not on the list.
func (f *rig) status(id string) string {
	if row := f.state().Proxy("shop", id); row != nil {
		return row.Status
	}
	return ""
}

func (f *rig) becomes(id, status string) {
	f.t.Helper()
	eventually(f.t, id+" is "+status, func() bool { return f.status(id) == status })
}

func TestRegistration(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		p := f.proxyOf("p3", "p3-1")
		wantCode(t, "in another cluster", send(t, p.client, api.ProxyRegister, nil, api.ProxyRegisterRequest{ClusterName: "other"}, nil), api.BadRequest)
		if err := send(t, p.client, api.ProxyRegister, nil, api.ProxyRegisterRequest{ClusterName: "shop", Address: "p3:9", Version: "1.2"}, nil); err != nil {
			t.Fatal(err)
		}
		if answer := p.beat(); answer.Status != api.StatusReady || answer.ConfVersion != "1.0.0" || answer.IntervalMS < 30 || answer.IntervalMS > 40 || answer.LeaseMS != 1500 || len(answer.Grants) != 1 {
			t.Errorf("a ready proxy is answered %+v", answer)
		}
		p.set(func(p *actor) { p.status, p.confVersion = api.StatusUp, "1.0.0" })
		if answer := p.beat(); answer.Status != api.StatusUp {
			t.Errorf("a proxy that is up is answered %+v", answer)
		}
		var list api.ProxyListAnswer
		f.must(api.ProxyList, api.ProxyListRequest{}, &list)
		if len(list.Proxies) != 3 {
			t.Fatalf("proxies %+v", list)
		}
		if got := list.Proxies[2]; got.ID != "p3" || got.Address != "p3:9" || got.Version != "1.2" || got.Status != api.StatusUp || got.ConfVersion != "1.0.0" || !got.Connected || got.AgeMS < 0 {
			t.Errorf("listed as %+v", got)
		}

		// A proxy that only sends heartbeats is registered by the first one.
		plain := f.proxyOf("p4", "p4-1")
		if answer := plain.beat(); answer.Status != api.StatusReady || f.status("p4") != fsm.StatusReady {
			t.Errorf("a ready heartbeat is answered %+v", answer)
		}
		// A new process starts over.
		f.proxies[0].stop()
		f.proxies[0].disconnected()
		again := f.proxyOf("p1", "p1-2")
		if answer := again.beat(); answer.Status != api.StatusReady || f.state().Proxy("shop", "p1").ConfVersion != "" {
			t.Errorf("a new process is answered %+v", answer)
		}
		wantCode(t, "an unknown status", send(t, p.client, api.ProxyHeartbeat, nil, []byte(`{"status":"happy"}`), nil), api.BadRequest)
	})
}

func TestUnknownProxyIsActivated(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		p := f.proxyOf("p3", "p3-1")
		entered, release := p.block(api.ActivateProxy)
		p.set(func(p *actor) { p.status = api.StatusUp })
		if answer := p.beat(); answer.Status != "" {
			t.Errorf("it is answered %+v", answer)
		}
		arrived(t, entered)
		p.beat() // while it is being activated nothing more is ordered
		if f.status("p3") != "" {
			t.Error("it was put on the list without its configuration")
		}
		if n := len(f.tape.of(api.ActivateProxy)); n != 1 {
			t.Errorf("it was activated %d times", n)
		}
		release()
		eventually(t, "it starts over", func() bool { return p.beat().Status == api.StatusReady })
		p.up()
	})
}

func TestSilence(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, hasty)
		p1, p2, a0 := f.proxies[0], f.proxies[1], f.agents[0]
		defer p1.keepBeating()()
		defer a0.keepBeating()()
		ready := f.proxyOf("p3", "p3-1")
		ready.beat()
		f.becomes("p2", api.StatusLost)
		if answer := p2.beat(); answer.Status != api.StatusUp || f.status("p2") != api.StatusUp {
			t.Errorf("a lost one that beats is answered %+v", answer)
		}
		f.becomes("p2", api.StatusLost)
		if status := f.status("p1"); status != api.StatusUp {
			t.Errorf("the one that beats is %q", status)
		}
		state := f.state()
		if a, b := state.Agent(db0).Status, state.Agent(db1).Status; a != fsm.StatusUp || b != fsm.StatusLost {
			t.Errorf("the agents are %s and %s", a, b)
		}
		f.agents[1].beat()
		if got := f.state().Agent(db1).Status; got != fsm.StatusUp {
			t.Errorf("an agent that beats again is %s", got)
		}
	})
}

// TestMissingProxy: one that vanished keeps no switch waiting for longer than RemoveAfter, and is named until it is
// unregistered, or back.
func TestMissingProxy(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{config: func(c *Config) {
			hasty.config(c)
			short.config(c)
			c.LostAfter = 2 * time.Second
			c.RemoveAfter = c.LostAfter
		}, waits: stepwise})
		for _, a := range append(f.agents, f.proxies[0]) {
			defer a.keepBeating()()
		}
		ready, p2 := f.proxyOf("p3", "p3-1"), f.proxies[1]
		ready.beat()
		ready.stop()
		p2.stop()
		p2.disconnected()
		f.becomes("p2", api.StatusLost)
		if s := f.ended(f.startSwitch(1)); s.Code != api.ClusterStatus {
			t.Errorf("a planned switch while a proxy is lost: %d %s", s.Code, s.Error)
		}
		f.cooldown()
		k := f.leader().keeper.Load()
		eventually(t, "both are missing", func() bool { return len(k.fleet.Voters.Active(f.state(), "shop")) == 1 })
		if text := f.problems(); !strings.Contains(text, "proxy p2 is missing since") || !strings.Contains(text, "proxy p3 is missing since") {
			t.Errorf("problems:\n%s", text)
		}
		if s := f.ended(f.startSwitch(1)); s.State != fsm.StateDone || len(s.Proxies) != 1 {
			t.Errorf("a planned switch without the missing ones: %s %s, proxies %+v", s.State, s.Error, s.Proxies)
		}
		f.must(api.ProxyDrop, api.ProxyRef{ID: "p2", Reason: "scrapped"}, nil)
		f.becomes("p2", "")
		back := f.proxyOf("p3", "p3-2")
		back.up()
		if text := f.problems(); strings.Contains(text, "missing") {
			t.Errorf("problems:\n%s", text)
		}
		eventually(t, "only those on the list are remembered", func() bool { return !k.fleet.Presence.Proxy(&fsm.Proxy{Cluster: "shop", ID: "p2"}).Heard })
	})
}

// TestEachTermStartsAfresh: what an earlier term heard is forgotten.
func TestEachTermStartsAfresh(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		m := world(t, 1, plainDocument, tuning{}).members[0]
		m.stop()
		k, began := m.keeper.Load(), time.Now()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := k.lead(ended, 7); err != nil {
			t.Error(err)
		}
		if beat := k.fleet.Presence.Agent(db0); beat.Heard || beat.Age > time.Since(began) {
			t.Errorf("heard: %v, %v ago", beat.Heard, beat.Age)
		}
		if k.term.current() != 0 || k.term.background(func(context.Context, uint64) {}) {
			t.Error("work is taken after the term")
		}
	})
}

func TestSecondConnectionTakesOver(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		old := f.proxies[0].commandConnection(t)
		second := f.proxyOf("p1", "p1-1") // the same process
		second.set(func(a *actor) { a.id = "p1 again" })
		select {
		case <-old.Done():
		case <-time.After(patience):
			t.Fatal("the first connection goes on")
		}
		f.proxies[0].stop() // it would come again and again
		eventually(t, "the second is the one", func() bool {
			f.tape.clear()
			err := f.ask(api.ProxyActivate, api.ProxyRef{ID: "p1"}, nil)
			got := f.tape.of(api.ActivateProxy)
			return err == nil && len(got) == 1 && got[0].to == "p1 again"
		})

		// A connection that is not for orders takes nobody's place.
		command := second.commandConnection(t)
		other := f.client(second.hello, nil)
		if _, err := other.Call(within(t), api.ConfigFetch, nil, nil); err != nil {
			t.Fatal(err)
		}
		f.must(api.ProxyActivate, api.ProxyRef{ID: "p1"}, nil)
		if command.Err() != nil || len(f.tape.of(api.ActivateProxy)) != 2 {
			t.Errorf("the command connection ended: %v", command.Err())
		}
	})
}

func TestIdleSessionsAreForgotten(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{config: func(c *Config) { c.SessionIdle = 1500 * time.Millisecond }})
		busy := f.op.NewSession()
		put := func() {
			if _, err := busy.Do(within(t), api.SectionPut, nil, []byte(`{"id":"YQ==","section":"Yg=="}`)); err != nil {
				t.Error(err)
			}
		}
		put()
		id := f.state().Sessions()[0].ID
		if _, err := f.op.NewSession().Do(within(t), api.SectionPut, nil, []byte(`{"id":"YQ==","section":"Yg=="}`)); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the idle one is forgotten", func() bool { put(); return len(f.state().Sessions()) == 1 })
		put()
		if f.state().Sessions()[0].ID != id {
			t.Error("the one in use was forgotten")
		}
		eventually(t, "the other one too", func() bool { return len(f.state().Sessions()) == 0 })
	})
}
