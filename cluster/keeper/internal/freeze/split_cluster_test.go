package freeze

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

var db0, db1, db2 = envtest.Servers[0], envtest.Servers[1], envtest.Servers[2]

// A keeper of another fleet, met by a wrong address, freezes nothing, though its host group has the same name and a higher stamp.
// One that shares a datasource does.
func TestAnotherFleetsGroup(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for datasource, ours := range map[string]bool{"10.9.9.1:3306": false, db1: true} {
			env, store := envtest.New(t)
			env.CallAt = func(context.Context, string, string, wire.Meta, []byte) (*wire.Response, error) {
				served := api.ServedGroup{Stamp: api.Stamp{Epoch: 1, Generation: 1}, Datasources: []string{datasource}}
				data, err := json.Marshal(api.KeeperStampsAnswer{ClusterID: "far", Groups: map[string]api.ServedGroup{"orders": served}})
				return &wire.Response{Data: data}, err
			}
			f := New(Needs{Env: env, Term: func() uint64 { return envtest.Term }})
			if err := f.askRival(t.Context(), api.ForeignKeeper{Address: "far:7001"}); err != nil {
				t.Fatal(err)
			}
			if _, foreignClaim := f.foreignClaims.serves("orders"); foreignClaim != ours || store.State().Group("orders").IsFrozen() != ours {
				t.Errorf("a host group of %s: a rival: %v, frozen: %v", datasource, foreignClaim, store.State().Group("orders").IsFrozen())
			}
		}
	})
}
