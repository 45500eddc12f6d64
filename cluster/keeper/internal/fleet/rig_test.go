package fleet

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var db0, db1, db2 = envtest.Servers[0], envtest.Servers[1], envtest.Servers[2]

// rig is a leader's fleet with two proxies and three agents that were heard. Its leases outlast any test, and nobody expires
// unless the test says so.
type rig struct {
	Fleet
	t      *testing.T
	store  *envtest.Store
	server *Server
	term   atomic.Uint64
}

var timing = Timing{
	Times: lease.For(time.Minute), HeartbeatInterval: 40 * time.Millisecond, LostAfter: time.Hour, RemoveAfter: time.Hour, CallTimeout: time.Minute,
}

func newRig(t *testing.T) *rig {
	t.Helper()
	env, store := envtest.New(t)
	r := &rig{t: t, store: store}
	r.Fleet = New(env, timing, r.term.Load)
	r.server = r.Serve(Observers{Stamps: indifferent{}, Replicas: indifferent{}, Configs: indifferent{}})
	r.BeginTerm()
	r.term.Store(envtest.Term)
	var proving sync.WaitGroup
	proving.Go(func() { r.Proofs.run(t.Context(), store, timing) })
	t.Cleanup(proving.Wait)
	for _, id := range []string{"p1", "p2"} {
		r.must(r.proxy(id, api.ProxyHeartbeatRequest{Status: api.StatusReady}))
		r.must(r.proxy(id, up))
	}
	for _, address := range envtest.Servers {
		r.must(r.agent(address, api.AgentHeartbeatRequest{}))
	}
	return r
}

var up = api.ProxyHeartbeatRequest{Status: api.StatusUp}

func (r *rig) proxy(id string, beat api.ProxyHeartbeatRequest) (api.HeartbeatAnswer, error) {
	who := wire.Principal{Role: api.RoleProxy, ID: id, Hello: api.HelloRequest{Cluster: "shop", Address: id + ":3307", Incarnation: id + "-1"}}
	return r.server.ProxyHeartbeat(r.t.Context(), &rpc.Request[api.ProxyHeartbeatRequest]{Caller: who, Raw: &wire.Request{}, Body: beat})
}

func (r *rig) agent(address string, beat api.AgentHeartbeatRequest) (api.HeartbeatAnswer, error) {
	beat.Address = address
	who := wire.Principal{Role: api.RoleAgent, ID: "agent", Hello: api.HelloRequest{Address: address, Incarnation: "1"}}
	return r.server.AgentHeartbeat(r.t.Context(), &rpc.Request[api.AgentHeartbeatRequest]{Caller: who, Raw: &wire.Request{}, Body: beat})
}

// must returns an answer that must have come, with one grant.
func (r *rig) must(answer api.HeartbeatAnswer, err error) api.HeartbeatAnswer {
	r.t.Helper()
	if err != nil || len(answer.Grants) != 1 {
		r.t.Fatalf("a heartbeat is answered %+v, %v", answer, err)
	}
	return answer
}

// silence begins a term that long ago, in which nobody was heard and nothing was granted.
func (r *rig) silence(d time.Duration) {
	r.BeginTerm()
	r.Presence.since, r.Leases.since = time.Now().Add(-d), lease.Now().Add(-d)
}

// indifferent stands for the other components, and objects to nothing.
type indifferent struct{}

func (indifferent) Heard(context.Context, string, api.Stamp, string) error   { return nil }
func (indifferent) Observe(context.Context, api.AgentHeartbeatRequest) error { return nil }
func (indifferent) Admission(*fsm.HostGroup) (api.Admission, bool)           { return api.Admission{}, false }
func (indifferent) NoteConfirmed(string, string, api.Confirmed)              {}
func (indifferent) Confirmed(*fsm.HostGroup) api.Confirmed                   { return api.Confirmed{} }
func (indifferent) Reminder(*fsm.HostGroup, string) string                   { return "" }
func (indifferent) Offer(*fsm.Proxy, api.ProxyHeartbeatRequest)              {}
func (indifferent) Activate(string, string)                                  {}
