package roster

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// A keeper verifies its own certificate under a wrong join file. Neither it nor its report may bring that key into the roster.
func TestAWrongJoinFileLeavesNoKey(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, fleet := range []string{"test", "shop"} {
			wrong, err := trust.NewAuthority(fleet)
			check(err)
			right, err := trust.NewAuthority("shop")
			check(err)
			env, store := envtest.New(t)
			env.Trust = trust.New()
			r := New(env)
			join := func(ca *trust.Authority) api.Identity {
				check(env.Trust.Certify(ca, api.Identity{Role: api.RoleKeeper, Name: "k3"}, api.TrustOpen))
				id, _ := env.Trust.Identity()
				check(r.Hello(wire.Principal{Identity: &id}))
				return id
			}
			ghost, live := join(wrong), join(right)
			store.Must(&fsm.BeginTrust{Fleet: "shop", Mode: fsm.TrustMixed, Authorities: [][]byte{right.Certificate()}})
			check(r.adopt(t.Context(), []report{{KeeperTrust: api.KeeperTrust{Identity: &ghost, Authority: wrong.Hash()}}}))
			if keys := store.State().Credentials(); len(keys) != 1 || keys[0].Key != live.Key {
				t.Errorf("after a file of the fleet %s, the roster has %d keys", fleet, len(keys))
			}
		}
	})
}
