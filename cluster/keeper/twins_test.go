package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// twinOf starts another process with an actor's name.
func (f *rig) twinOf(a *actor, incarnation string) *actor {
	f.t.Helper()
	twin := &actor{id: a.id + " " + incarnation, hello: a.hello, status: api.StatusReady, readOnly: true, serverID: a.serverID}
	twin.hello.Incarnation = incarnation
	twin.usual = twin.obeyAgent
	if a.hello.Role == api.RoleProxy {
		twin.usual = twin.obeyProxy
	}
	return f.start(twin)
}

func (a *actor) refusedAsTwin(what string) {
	a.f.t.Helper()
	_, err := a.tryBeat()
	wantCode(a.f.t, a.id+" "+what, err, api.Conflict)
}

func TestFirstProxyKeepsItsName(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		first := f.proxies[0]
		link := first.commandConnection(t)
		twin := f.twinOf(first, "second")
		for range 20 {
			wantCode(t, "a twin registers", send(t, twin.client, api.ProxyRegister, nil, api.ProxyRegisterRequest{}, nil), api.Conflict)
			twin.refusedAsTwin("beats")
		}
		leave := api.ProxyUnregisterRequest{Reason: "stopped", Released: true}
		wantCode(t, "a twin leaves", send(t, twin.client, api.ProxyUnregister, nil, leave, nil), api.Conflict)
		if got := only(t, first.beat()); !got.Open || link.Err() != nil {
			t.Errorf("the first is granted %+v; its connection: %v", got, link.Err())
		}
		if s := f.ended(f.startSwitch(1)); s.Code != api.OK || strings.Contains(f.tape.String(), twin.id) {
			t.Errorf("a switch ends with %q, and orders:\n%s", s.Error, f.tape)
		}
		if text := f.findingText("twin-proxy"); !strings.Contains(text, "named p1 runs on 127.0.0.1") {
			t.Errorf("the finding says %q", text)
		}
		twin.stop()
		eventually(t, "the finding ends with the twin", func() bool { return f.findingText("twin-proxy") == "" })
		if n := strings.Count(f.logs.String(), "same name"); n != 1 {
			t.Errorf("the leader logs the twin %d times", n)
		}
	})
}

func TestRestartedAgentWinsOverTwin(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		first := f.agents[1]
		twin := f.twinOf(first, "second")
		twin.refusedAsTwin("beside the first")
		first.stop()
		first.disconnected()
		twin.refusedAsTwin("while the first restarts")

		again := &actor{id: first.id, hello: first.hello, readOnly: true}
		again.hello.Incarnation, again.usual = "third", again.obeyAgent
		f.start(again)
		began := time.Now()
		again.beat()
		if row := f.state().Agent(db1); row.Incarnation != "third" || time.Since(began) > longLease/2 {
			t.Errorf("after %v the agent is %+v", time.Since(began), row)
		}
		twin.refusedAsTwin("beside the restarted one")
		if text := f.findingText("twin-agent"); !strings.Contains(text, db1) {
			t.Errorf("the finding says %q", text)
		}
	})
}

// A twin that reaches a new leader first waits for the stored process, and takes the name only when that one stays away.
func TestNamesOutliveTheLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, mediumLease)
		twin := f.twinOf(f.agents[1], "second")
		twin.set(func(a *actor) { a.says = func(beat *api.AgentHeartbeatRequest) { beat.Twin = true } })
		proxyTwin := f.twinOf(f.proxies[0], "second")
		f.agents[1].stop()
		f.members[0].stop()
		f.members[0].replaceKeeper()
		f.proxies[0].connected()
		for _, a := range []*actor{twin, proxyTwin} {
			eventually(t, a.id+" is refused", func() bool {
				_, err := a.tryBeat()
				if err == nil {
					t.Fatalf("%s took the name from a new leader", a.id)
				}
				code, _ := api.CodeOf(err)
				return code == api.Conflict
			})
		}
		eventually(t, "the twin succeeds an agent that is gone", func() bool { _, err := twin.tryBeat(); return err == nil })
		proxyTwin.refusedAsTwin("beside a proxy that answers")
	})
}
