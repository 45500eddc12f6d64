package ctl

import (
	"context"
	"os"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestTheConsoleLearnsWhoHasLeft(t *testing.T) {
	file := consoleIdentity(t, api.RoleOperator, "anna")
	holder, err := trust.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	anna, _ := holder.Identity()
	wall := api.Identity{Role: api.RoleViewer, Name: "wall"}
	bar, _ := trust.NextBar(nil, anna)
	var roster *api.TrustStatusAnswer
	l := &leavers{
		people: []loginEntry{{Name: "anna", Role: anna.Role, Identity: file}, {Name: "wall", Role: wall.Role}},
		file:   writeFile(t, "[{name: anna, role: operator}, {name: wall, role: viewer}]"), own: holder, log: hclog.NewNullLogger(),
		read: func(_ context.Context, _ string, _, out any) error {
			if roster == nil {
				return api.ErrNoLeader
			}
			*out.(*api.TrustStatusAnswer) = *roster
			return nil
		},
	}
	l.follow(t.Context())()
	want := func(when string, now *api.TrustStatusAnswer, annaLeft, wallLeft bool) {
		t.Helper()
		roster = now
		l.check(t.Context())
		if l.left("anna") != annaLeft || l.left("wall") != wallLeft {
			t.Errorf("%s: anna has left: %t, wall: %t", when, l.left("anna"), l.left("wall"))
		}
	}
	valid := []api.Enrolment{{Identity: anna}, {Identity: wall}}
	want("without keepers", nil, false, false)
	want("revoked", &api.TrustStatusAnswer{Identities: []api.Enrolment{{Identity: anna, Revoked: moment}, {Identity: wall, Revoked: moment}}}, true, true)
	want("without keepers again", nil, true, true)
	want("after the CA has retired", &api.TrustStatusAnswer{Authorities: []string{"another"}}, true, true)
	want("barred", &api.TrustStatusAnswer{Identities: valid, Barred: []api.Identity{{Key: bar}}}, true, false)
	if err := os.WriteFile(l.file, []byte("[{name: anna, role: operator}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	want("no longer listed", &api.TrustStatusAnswer{Identities: valid}, false, true)
}
