package roster_test

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func (r *rig) listed(name string) api.Enrolment {
	r.t.Helper()
	var status api.TrustStatusAnswer
	r.ask(api.TrustStatus, struct{}{}, &status)
	i := slices.IndexFunc(status.Identities, func(e api.Enrolment) bool { return e.Name == name })
	if i < 0 {
		r.t.Fatalf("%s is not in %+v", name, status.Identities)
	}
	return status.Identities[i]
}

func TestTheListHasIssuersAndRotations(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		ann := r.op
		r.op = r.ClientAs(r.issue(api.RoleOperator, "alice"), api.HelloRequest{Role: api.RoleOperator, ID: "alice"})
		r.issue(api.RoleOperator, "alice-ci")
		r.enrol(proxy("p8"), r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p8"}))
		r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p9"})
		r.op = ann
		var revoked api.RevokeAnswer
		r.ask(api.TrustRevoke, api.RevokeRequest{Role: api.RoleOperator, Name: "alice"}, &revoked)
		if ids, tokens := revoked.Issued, revoked.IssuedTokens; len(ids) != 2 || ids[0].Name != "alice-ci" || ids[1].Name != "p8" || len(tokens) != 1 || tokens[0].Name != "p9" {
			t.Errorf("alice leaves %+v", revoked)
		}

		p8 := r.listed("p8")
		if p8.By != "alice" || p8.Current != "" || p8.RetiredCA {
			t.Errorf("after its enrolment: %+v", p8)
		}
		next := propose.Credential(p8.Identity)
		next.Generation, next.Digest, next.Issuer = 1, "next", "a CA that the roster lacks"
		r.apply(&fsm.ConfirmKey{Credential: next})
		if got := r.listed("p8"); got.Key != p8.Key || got.By != "alice" || got.Current != "next" || got.Rotated.IsZero() || !got.RetiredCA {
			t.Errorf("after a rotation: %+v", got)
		}
	})
}
