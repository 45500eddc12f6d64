package roster_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestEnrolment(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		refuses := func(d daemon, join *trust.Join, code api.Code, text string) {
			t.Helper()
			_, err := r.request(d, join)
			r.refused(err, code, text)
		}
		p1 := r.enrol(proxy("p1"), r.proxy)
		r.enrol(agent("a1", "a:1"), r.agent)
		if p1.Mode() != api.TrustClosed || p1.CheckSeal(p1.Roster()) != nil {
			t.Errorf("the first roster: %+v", p1.Roster())
		}
		refuses(proxy("p1"), r.proxy, api.Conflict, "--replace")
		refuses(agent("a2", "a:1"), r.agent, api.Conflict, "a1 is enrolled for a:1")
		refuses(agent("a2", "b:1"), r.proxy, api.BadJoinToken, "for the role proxy")
		refuses(daemon{trust.New(), api.Identity{Role: api.RoleOperator, Name: "eve"}}, r.proxy, api.BadJoinToken, "no join token gives the role")
		refuses(daemon{trust.New(), api.Identity{Role: api.RoleKeeper, Name: "k9"}}, r.keeper, api.BadJoinToken, "trust token keeper k9")

		token := r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p2"})
		p2 := proxy("p2")
		p2.claim.Node = true
		must(r.request(p2, token)) // the answer is lost
		if id, _ := r.enrol(p2, token).Identity(); id.Node {
			t.Error("p2 is a node, which its token did not grant")
		}
		refuses(proxy("p2"), token, api.BadJoinToken, "used already")

		r.refused(r.call(r.op, api.TrustToken, api.TokenRequest{Role: api.RoleProxy, Name: "p1"}, nil), api.Conflict, "--replace")
		again := r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p1", Node: true, Replace: true})
		if id, _ := r.enrol(proxy("p1"), again).Identity(); !id.Node {
			t.Error("p1 is no node, which its token granted")
		}
		r.refused(r.greet(p1.Holder, p1.hello()), api.Revoked, "p1 is revoked")

		late := r.token(api.TokenRequest{Role: api.RoleProxy, Name: "p3", ValidMs: time.Hour.Milliseconds()})
		r.ahead.Store(int64(time.Hour))
		refuses(proxy("p3"), late, api.BadJoinToken, "expired")
		r.ahead.Store(int64(fsm.JoinFileLife))
		refuses(proxy("p3"), r.proxy, api.BadJoinToken, "expired")

		var snapshot bytes.Buffer
		must(r.State().WriteTo(&snapshot))
		for _, join := range []*trust.Join{r.keeper, r.proxy, r.agent, token, again, late} {
			if bytes.Contains(snapshot.Bytes(), []byte(join.Secret())) {
				t.Errorf("the state holds the secret of a %v", join)
			}
		}
	})
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		request := must(trust.New().Request())
		for name, bodies := range map[string][]any{
			api.TrustToken: {
				struct{}{}, api.TokenRequest{Role: api.RoleOperator, Name: "x"}, api.TokenRequest{Role: api.RoleAgent, Name: " x"},
				api.TokenRequest{Role: api.RoleAgent, Name: "x", Node: true}, api.TokenRequest{Role: api.RoleProxy, Name: "x", Datasource: "a:1"},
				api.TokenRequest{Role: api.RoleProxy, Name: "x", ValidMs: 1 << 62},
			},
			api.TrustIssue: {
				api.IssueRequest{Role: api.RoleKeeper, Name: "x", Request: request}, api.IssueRequest{Role: api.RoleClient, Name: "x", Request: request},
				api.IssueRequest{Role: api.RoleViewer, Name: "x", Request: request, Prefixes: []string{"a"}},
				api.IssueRequest{Role: api.RoleViewer, Name: "x", Request: request[:len(request)-1]},
			},
			api.TrustRevoke: {api.RevokeRequest{Role: api.RoleViewer, Name: "x", Key: "abc"}},
			api.TrustReopen: {api.ReopenRequest{Mode: api.TrustClosed}},
			api.TrustClose:  {api.CloseRequest{QuietMs: -1}},
			api.TrustAllow:  {api.AllowRequest{Add: []api.PlainSections{{From: "10.0.0.7/8"}}}, api.AllowRequest{Remove: []string{"db1"}}},
		} {
			for _, body := range bodies {
				keepertest.WantCode(t, name, r.call(r.op, name, body, nil), api.BadRequest)
			}
		}
		if version := r.State().Trust().Version; version != 1 {
			t.Errorf("the roster has version %d", version)
		}
	})
}
