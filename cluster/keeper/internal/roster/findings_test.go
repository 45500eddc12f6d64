package roster

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/roomtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFindingsOfAnOldTerm(t *testing.T) {
	env, store := roomtest.New(t)
	store.Must(&fsm.BeginTrust{Fleet: "f", Mode: fsm.TrustClosed, Authorities: [][]byte{[]byte("ca")}})
	for _, name := range []string{"current", "late", "away"} {
		store.Must(&fsm.RegisterProxy{Cluster: "shop", ID: name, Address: name + ":1"})
		store.Must(&fsm.AdoptCredential{Credential: fsm.Credential{Key: name, Role: api.RoleProxy, Name: name, Cluster: "shop", Linked: true}})
	}
	store.Must(&fsm.SetProxyStatus{Cluster: "shop", ID: "away", To: fsm.StatusLost})
	store.Must(&fsm.AdoptCredential{Credential: fsm.Credential{Key: "old", Role: api.RoleKeeper, Name: "k9", Member: "m9", Linked: true}})
	r := New(env)
	term := &leading{
		since: time.Now(), confirmed: map[string]confirmation{"current": {version: 1}},
		keepers: []report{{KeeperTrust: api.KeeperTrust{Name: "k1", Holds: 1}}, {KeeperTrust: api.KeeperTrust{Name: "k2"}}},
	}
	r.setTerm(term)
	want := func(findings ...string) {
		t.Helper()
		var got []string
		for _, f := range r.Findings(store.State()) {
			got = append(got, f.Kind+" "+f.Subject)
		}
		if !slices.Equal(got, findings) {
			t.Errorf("%q, want %q", got, findings)
		}
	}
	want()
	term.since = time.Now().Add(-time.Hour)
	r.view.Load().since = term.since
	want("trust-former-keeper k9", "trust-behind late", "trust-behind k2")
}
