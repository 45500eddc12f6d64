package roster_test

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func (r *rig) revoke(role, name string, force bool) error {
	return r.call(r.op, api.TrustRevoke, api.RevokeRequest{Role: role, Name: name, Force: force}, nil)
}

func (r *rig) issue(role, name string, prefixes ...string) *trust.Holder {
	r.t.Helper()
	h := trust.New()
	var answer api.IssueAnswer
	r.ask(api.TrustIssue, api.IssueRequest{Role: role, Name: name, Prefixes: prefixes, Request: must(h.Request())}, &answer)
	must(0, h.Install(answer.Certificate, answer.Roster))
	return h
}

func TestRevocation(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		groups := []fsm.GroupSpec{{Name: "g", Datasources: []string{"a:1", "b:1"}}}
		r.apply(&fsm.PublishConfig{Cluster: "shop", ConfigID: "1.0.0", Content: []byte("x"), Groups: groups})
		r.enrol(agent("a1", "a:1"), r.agent)
		a2, p1 := r.enrol(agent("a2", "b:1"), r.agent), r.enrol(proxy("p1"), r.proxy)
		r.apply(&fsm.RegisterProxy{Cluster: "shop", ID: "p1", Address: "p:1", Incarnation: "i"})
		r.follow(p1)

		r.refused(r.revoke(api.RoleAgent, "a1", false), api.Conflict, "guards the primary of host group g")
		r.refused(r.revoke(api.RoleProxy, "p1", false), api.Conflict, "the last proxy of cluster shop")
		r.refused(r.revoke(api.RoleKeeper, "k1", false), api.Conflict, "leads")
		r.refused(r.revoke(api.RoleOperator, "ann", false), api.Conflict, "your own identity")
		r.refused(r.revoke(api.RoleAgent, "nobody", true), api.KeyMissing, "trust list")

		// An operator that a keeper's host has made is known from its first Hello.
		local := must(r.keeper.Authority().Issue(api.Identity{Role: api.RoleOperator, Name: "root"}))
		callers := map[*trust.Holder]api.HelloRequest{
			a2.Holder: a2.hello(), local: {Role: api.RoleOperator, ID: "root"},
			r.issue(api.RoleViewer, "bob"): {Role: api.RoleViewer, ID: "bob"}, r.issue(api.RoleClient, "app", "app-"): {Role: api.RoleClient, ID: "app"},
		}
		for holder, hello := range callers {
			must(0, r.greet(holder, hello))
			must(0, r.revoke(hello.Role, hello.ID, false))
			must(0, r.revoke(hello.Role, hello.ID, false)) // its answer was lost
			r.refused(r.greet(holder, hello), api.Revoked, hello.ID+" is revoked")
		}
		keepertest.Eventually(t, "p1 has the revocations", func() bool { return len(p1.Roster().Revoked) == len(callers) })

		token := r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p2"})
		must(0, r.revoke(api.RoleProxy, "p2", false))
		must(0, r.revoke(api.RoleProxy, "", false))
		for _, join := range []*trust.Join{token, r.proxy} {
			_, err := r.request(proxy("p2"), join)
			r.refused(err, api.BadJoinToken, "withdrawn")
		}

		r.finds()
		must(0, r.revoke(api.RoleProxy, "p1", true))
		r.finds("trust-locked-out")
	})
}

func TestKeepersTakeBackOnlyASealedRoster(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFiles()
		before := closed(t, f)
		p1, p2, stolen := before.enrol(proxy("p1"), f.proxy), before.enrol(proxy("p2"), f.proxy), before.enrol(proxy("p3"), f.proxy)
		before.follow(p1)
		must(0, before.revoke(api.RoleProxy, "p2", false))
		before.ask(api.TrustAllow, api.AllowRequest{Add: []api.PlainSections{{From: "10.0.0.0/8"}}}, nil)
		before.ask(api.TrustReopen, api.ReopenRequest{Mode: api.TrustOpen}, nil)
		keepertest.Eventually(t, "p1 has the last roster", func() bool { return p1.Mode() == api.TrustOpen })
		genuine := p1.Roster()

		after := closed(t, f) // all disks were lost
		changed := genuine
		changed.Version, changed.Revoked = 1, []string{p1.key()}
		for _, held := range []api.Roster{changed, must(stolen.Seal(changed))} {
			must(0, after.call(after.ClientAs(stolen.Holder, stolen.hello()), api.TrustSync, api.SyncRequest{Holds: held}, nil))
			if state := after.State(); state.Trust().Version != 1 || state.Credential(p1.key()) != nil {
				t.Fatalf("the keepers believed a proxy: %+v", state.Trust())
			}
		}
		changed.Version = 1 << 63
		after.refused(after.call(after.ClientAs(stolen.Holder, stolen.hello()), api.TrustSync, api.SyncRequest{Holds: changed}, nil), api.Conflict, "do not trust")

		var answer api.SyncAnswer
		must(0, after.call(after.ClientAs(p1.Holder, p1.hello()), api.TrustSync, api.SyncRequest{Holds: genuine}, &answer))
		if got := answer.Roster; got.Version <= genuine.Version || got.Mode != api.TrustClosed || got.Began != genuine.Began ||
			!slices.Equal(got.Revoked, []string{p2.key()}) || len(got.Plain.Sections) != 1 {
			t.Errorf("the merged roster: %+v", got)
		}
		after.refused(after.greet(p2.Holder, p2.hello()), api.Revoked, "p2 is revoked")
		_, err := after.request(proxy("p1"), f.proxy)
		after.refused(err, api.Conflict, "p1 is enrolled")
	})
}

func TestARevocationListsAllDescendants(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		ann := r.op
		r.issue(api.RoleViewer, "unrelated")
		for _, name := range []string{"bob", "old-ci", "new-ci"} {
			r.op = r.ClientAs(r.issue(api.RoleOperator, name), api.HelloRequest{Role: api.RoleOperator, ID: name})
		}
		r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p9"})
		r.op = ann
		must(0, r.revoke(api.RoleOperator, "old-ci", false))
		var answer api.RevokeAnswer
		r.ask(api.TrustRevoke, api.RevokeRequest{Role: api.RoleOperator, Name: "bob"}, &answer)
		if len(answer.Issued) != 1 || answer.Issued[0].Name != "new-ci" || len(answer.IssuedTokens) != 1 || answer.Renewable {
			t.Errorf("%+v", answer)
		}
	})
}
