package roster

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestFindingsOfAnOldTerm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		env, store := envtest.New(t)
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

		// A refusal explains only the absence of a daemon, and only for a while.
		term.confirmed["current"] = confirmation{version: 1, at: time.Now().Add(time.Hour)}
		for _, name := range []string{"current", "away", "stranger"} {
			r.noteRefusal(api.Identity{Role: api.RoleProxy, Name: name, Cluster: "shop"}, api.Errorf(api.Forbidden, "another name"), false)
		}
		r.noteRefusal(api.Identity{Role: api.RoleProxy, Name: "late", Cluster: "shop"}, api.ErrNotLeader, false)
		want("trust-locked-out away", "trust-former-keeper k9", "trust-behind late", "trust-behind k2")
		if len(term.refused) != 2 {
			t.Errorf("the leader remembers %v", term.refused)
		}
		term.refused[name{api.RoleProxy, "shop", "away"}] = refusal{at: time.Now().Add(-refusalMemory)}

		term.keepers[0].JoinCA, term.keepers[1].JoinCA = trust.Hash([]byte("ca")), trust.Hash([]byte("retired"))
		want("trust-old-join-file k2", "trust-former-keeper k9", "trust-behind late", "trust-behind k2")

		// The leader has lost its identity, and has signed a new one.
		store.Must(&fsm.RegisterMember{ID: "m1", Name: "k1", Address: "k1:1", FeatureLevel: fsm.FeatureLevel()})
		lost := fsm.Credential{Key: "lost", Role: api.RoleKeeper, Name: "k1", Member: "m1"}
		store.Must(&fsm.AdoptCredential{Credential: lost})
		term.keepers = []report{{api.KeeperTrust{Name: "k1", Holds: 1, Identity: &api.Identity{Key: "new"}}, api.Member{ID: "m1", Leader: true, Voter: true}}}
		want("trust-former-keeper k1", "trust-former-keeper k9", "trust-behind late")
		if err := r.needed(store.State(), []fsm.Credential{lost}, term.keepers, ""); err != nil {
			t.Errorf("the finding's command is refused: %v", err)
		}
	})
}
