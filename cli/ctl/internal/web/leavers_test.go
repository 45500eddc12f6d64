package web

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestTheConsoleLearnsWhoHasLeft(t *testing.T) {
	authority, err := trust.NewAuthority("f1")
	if err != nil {
		t.Fatal(err)
	}
	holder := trust.New()
	if err := holder.Certify(authority, api.Identity{Fleet: "f1", Role: api.RoleOperator, Name: "anna"}, api.TrustClosed); err != nil {
		t.Fatal(err)
	}
	file := writeFile(t, string(holder.File()))
	moment := time.Date(2026, 3, 1, 2, 3, 4, 0, time.UTC)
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

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
