package directory_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// tappedStore counts the proofs of leadership. It can discard the history, and stall the client "slow".
type tappedStore struct {
	keeper.Store
	proofs    atomic.Int64
	compacted atomic.Bool
	stalled   atomic.Bool
}

func (s *tappedStore) insert(c *keeper.Config) { s.Store, c.Store = c.Store, s }

func (s *tappedStore) Linearizable(ctx context.Context) (*fsm.State, error) {
	s.proofs.Add(1)
	return s.Store.Linearizable(ctx)
}

func (s *tappedStore) Changes(after uint64, into []*fsm.Changes) ([]*fsm.Changes, uint64, <-chan struct{}, error) {
	if s.compacted.Load() {
		return nil, 0, nil, api.ErrCompacted
	}
	return s.Store.Changes(after, into)
}

func (s *tappedStore) Propose(ctx context.Context, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	if logout, ok := c.(*fsm.LogoutClient); ok && logout.ID == "slow" {
		s.stalled.Store(true)
		<-ctx.Done()
	}
	return s.Store.Propose(ctx, h, c)
}

func TestFetchIsFullUnlessTheLogContinues(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var store tappedStore
		g := keepertest.Start(t, 1, store.insert)
		client := g.Members[0].Client(t, api.RoleNode)
		fetch := func(after api.DirectoryPosition, full bool, rows int) api.DirectoryPosition {
			t.Helper()
			var u api.DirectoryUpdate
			must(t, rpc.Call(t.Context(), client.Query, api.DirectoryFetch, nil, api.DirectoryRequest{After: after, Wait: true}, &u))
			if u.Full != full || len(u.Services) != rows {
				t.Errorf("after %+v: full is %v with %d rows", after, u.Full, len(u.Services))
			}
			return u.DirectoryPosition
		}
		at := fetch(api.DirectoryPosition{}, true, 0)
		if level := g.State().FeatureLevel(); level != fsm.BaseLevel {
			t.Errorf("a read raised the feature level to %d", level)
		}
		g.Must(api.ServicePut, service("old"), nil)
		at = fetch(at, false, 1)
		const many = 300 // more entries than one read of the history
		for i := range many {
			g.Must(api.ServicePut, service(fmt.Sprint(i)), nil)
		}
		fetch(at, false, many)
		recovered, restored, ahead := at, at, at
		recovered.ClusterID, restored.Epoch, ahead.Index = "other", at.Epoch+1, 1<<40
		for _, after := range []api.DirectoryPosition{recovered, restored, ahead} {
			fetch(after, true, many+1)
		}
		store.compacted.Store(true)
		fetch(at, true, many+1)
	})
}

func TestSyncSeesEveryAcknowledgedWrite(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var store tappedStore
		g := keepertest.Start(t, 1, store.insert)
		n := follow(t, g)
		began, before := time.Now(), store.proofs.Load()
		var synced atomic.Int64
		var callers sync.WaitGroup
		for i := range 20 {
			callers.Go(func() {
				for j := range 10 {
					id := fmt.Sprint(i, "-", j)
					if err := n.register(id); err != nil {
						t.Error(err)
					} else if err := n.Sync(t.Context()); err != nil {
						t.Error(err)
					} else {
						synced.Add(1)
						if n.Client(id) == nil {
							t.Errorf("client %s is missing after Sync", id)
						}
					}
				}
			})
		}
		callers.Wait()
		if proofs, took := store.proofs.Load()-before, time.Since(began); synced.Load() == 0 || proofs > 5+took.Milliseconds()/10 {
			t.Errorf("%d calls of Sync cost %d proofs in %s", synced.Load(), proofs, took)
		}
	})
}

func TestSlowWriteBlocksNoOther(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		var store tappedStore
		n := follow(t, keepertest.Start(t, 1, store.insert))
		background(t, func(ctx context.Context) {
			if n.Write(ctx, api.TunnelLogout, api.LoginRef{ClientID: "slow"}, nil) == nil {
				t.Error("the slow write was answered")
			}
		})
		keepertest.Eventually(t, "a write stalls", store.stalled.Load)
		for range fsm.MaxReplies + 1 {
			must(t, n.Write(t.Context(), api.TunnelLogout, api.LoginRef{}, nil))
		}
	})
}
