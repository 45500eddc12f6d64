package link

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestOnlyForgetfulKeepersGetTheWholeRoster(t *testing.T) {
	t.Parallel()
	ca := must(trust.NewAuthority(""))
	keeper := must(ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"}))
	roster := func(version uint64, began int64, revoked ...string) *api.Roster {
		r := ca.Roster(api.TrustClosed)
		r.Version, r.Began, r.Revoked = version, began, revoked
		return new(must(keeper.Seal(r)))
	}
	held, merged := roster(5, 1, "a"), roster(9, 1, "a", "b")
	for name, test := range map[string]struct {
		theirs *api.Roster // the answer to a digest
		whole  []bool      // for each request
		want   uint64
	}{
		"no change":            {nil, []bool{false}, 5},
		"a change":             {roster(6, 1, "a", "b"), []bool{false}, 6},
		"an older state":       {roster(4, 1, "a"), []bool{false, true}, 9},
		"a repeated version":   {roster(5, 1, "a", "b"), []bool{false, true}, 9},
		"a lost revocation":    {roster(6, 1, "b"), []bool{false, true}, 9},
		"trust has begun anew": {roster(6, 2, "a"), []bool{false, true}, 9},
	} {
		n := Network{Trust: must(ca.Issue(api.Identity{Role: api.RoleNode, Name: "n1"}))}
		var whole []bool
		leader := func(_ context.Context, _ string, _ wire.Meta, body []byte) (*wire.Response, error) {
			var request api.SyncRequest
			answer := api.SyncAnswer{Roster: test.theirs}
			err := json.Unmarshal(body, &request)
			if request.Holds.Seal.Digest != held.Seal.Digest || request.Holds.Version != held.Version {
				t.Errorf("%s: the daemon confirms %+v", name, request.Holds)
			}
			whole = append(whole, len(request.Holds.Revoked) > 0)
			if keeper.CheckSeal(request.Holds) == nil {
				answer.Roster = merged
			}
			return &wire.Response{Data: must(json.Marshal(answer))}, err
		}
		must(0, n.Trust.SetRoster(*held))
		if err := n.syncRoster(t.Context(), leader); err != nil || !slices.Equal(whole, test.whole) || n.Trust.Roster().Version != test.want {
			t.Errorf("%s: whole rosters %v, version %d, %v", name, whole, n.Trust.Roster().Version, err)
		}
	}
}
