package directory

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// machineStore is a state machine without Raft, for tests on a fake clock.
type machineStore struct {
	feature.Store
	machine *fsm.Machine
	pause   atomic.Int64 // the next State stalls for this duration
}

func (s *machineStore) State() *fsm.State {
	<-time.After(time.Duration(s.pause.Swap(0)))
	return s.machine.State()
}

func (s *machineStore) ProposeInTerm(_ context.Context, term uint64, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	entry, err := fsm.Encode(h, c)
	if err != nil {
		return fsm.Result{}, err
	}
	return s.machine.Apply(s.machine.State().Index()+1, term, entry)
}

func TestTTLRestartsWithTheTermAndAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, node := &machineStore{machine: fsm.New()}, api.NodeRef{NodeID: "n", ConnectionID: "c"}
		if _, err := store.ProposeInTerm(t.Context(), 1, fsm.Header{}, &fsm.RegisterNode{ID: "n", ConnectionID: "c"}); err != nil {
			t.Fatal(err)
		}
		after := func(d time.Duration, want string) {
			t.Helper()
			<-time.After(d)
			if got := store.machine.State().Node("n").Status; got != want {
				t.Fatalf("the node is %s, want %s", got, want)
			}
		}
		const almost = api.NodeTTL - time.Millisecond
		f := New(&feature.Env{Store: store, Log: hclog.NewNullLogger()})
		first, end := context.WithTimeout(t.Context(), findLeader+almost)
		defer end()
		f.Lead(first, 1)
		go f.Lead(t.Context(), 2)
		after(findLeader+almost, api.NodeOnline)
		f.beats.hear(node)
		store.pause.Store(int64(time.Hour))
		after(time.Hour+findLeader+almost, api.NodeOnline)
		f.beats.hear(node)
		after(almost, api.NodeOnline)
		f.beats.hear(api.NodeRef{NodeID: "n", ConnectionID: "earlier"})
		after(2*sweepInterval, api.NodeLost)
	})
}
