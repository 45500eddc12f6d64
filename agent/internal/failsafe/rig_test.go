package failsafe

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const own, primary, other = "127.0.0.1:3301", "127.0.0.1:3302", "127.0.0.1:3303"

// longest are the times of a rig, which no pause of a test exhausts.
var longest = clock.For(clock.Longest)

// rig is the failsafe of a writable primary whose keepers have long been silent.
type rig struct {
	*Failsafe
	Restarts
	lease  *lease.Lease
	memory rolestate.Memory
	state  mysql.State
}

func newRig(t *testing.T, set ...string) *rig {
	r := &rig{state: mysql.State{Reachable: true}, memory: rolestate.Memory{
		Address: own, HostGroup: "orders", Stamp: stamp(1, api.StepIdle), Role: rolestate.RolePrimary, Failsafe: true, LeaseMS: longest.Lease.Milliseconds(),
	}}
	log := hclog.NewNullLogger()
	r.lease, _ = lease.Open(lease.Config{Dir: t.TempDir(), Promised: func() time.Duration { return 0 }, Log: log}, r.memory)
	r.Failsafe = New(Config{Memory: r, Lease: r.lease, Server: r, Restarts: r, Won: func(rolestate.Memory) {}, Log: log})
	var peers []api.Peer
	for _, address := range set {
		peers = append(peers, api.Peer{Address: address, Listen: address})
	}
	r.memory.ReplicaSet, r.memory.Peers = strings.Join(set, ","), api.JoinPeers(peers)
	r.heard = clock.Now().Add(-longest.Lease)
	r.Reach(answering(nil))
	return r
}

func (r *rig) Get() rolestate.Memory             { return r.memory }
func (r *rig) State() mysql.State                { return r.state }
func (r *rig) Empty() bool                       { return false }
func (r *rig) Dead() bool                        { return false }
func (r *rig) Unadmitted() (*api.Restart, int64) { return nil, 0 }

func stamp(generation uint64, step uint8) api.Stamp {
	return api.Stamp{Generation: generation, Step: step}
}

// answering returns peers that all answer alike.
func answering(answer func(body []byte) (*wire.Response, error)) Peers {
	return func(api.Peer) rpc.Sender {
		return func(_ context.Context, _ string, _ wire.Meta, body []byte) (*wire.Response, error) {
			return answer(body)
		}
	}
}

func promiseOf(t *testing.T, body []byte, address string) *wire.Response {
	var asked api.PromiseFailsafeRequest
	ok(t, json.Unmarshal(body, &asked))
	data, err := json.Marshal(api.PromiseFailsafeAnswer{Address: address, Round: asked.Round})
	ok(t, err)
	return &wire.Response{Data: data}
}

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// refused checks the code of a refusal.
func refused(t testing.TB, err error, code api.Code) {
	t.Helper()
	if got, msg := api.CodeOf(err); got != code {
		t.Errorf("code %d (%s), want %d (%s)", got, msg, code, code)
	}
}
