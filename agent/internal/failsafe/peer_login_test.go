package failsafe

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// TestHello: each role proves itself by its own token.
func TestHello(t *testing.T) {
	secret := func(s string, err error) func() (string, error) { return func() (string, error) { return s, err } }
	hello := Hello("db1", secret("agents", nil), secret("proxies", nil))
	for _, test := range []struct {
		name, role, token, address string
		code                       api.Code
	}{
		{"an agent", api.RoleAgent, "agents", other, api.OK},
		{"a proxy", api.RoleProxy, "proxies", "", api.OK},
		{"a proxy with the agents' token", api.RoleProxy, "agents", "", api.Unauthenticated},
		{"an agent with the proxies' token", api.RoleAgent, "proxies", other, api.Unauthenticated},
		{"no token", api.RoleAgent, "", other, api.Unauthenticated},
		{"a beginning", api.RoleAgent, "agent", other, api.Unauthenticated},
		{"an endless one", api.RoleAgent, strings.Repeat("x", maxToken+1), other, api.Unauthenticated},
		{"a keeper", api.RoleKeeper, "agents", "", api.Forbidden},
		{"an operator", api.RoleOperator, "agents", "", api.Forbidden},
		{"an agent of no server", api.RoleAgent, "agents", "", api.BadRequest},
	} {
		p, _, err := hello(t.Context(), wire.Principal{Role: test.role, Hello: api.HelloRequest{ID: "x", Address: test.address}}, &wire.Request{Meta: wire.Meta{{Key: api.MetaToken, Value: test.token}}})
		refused(t, err, test.code)
		if (p.Auth == "token") != (test.code == api.OK) {
			t.Errorf("%s: proven by %q", test.name, p.Auth)
		}
	}
	for name, want := range map[string]func() (string, error){"empty": secret("", nil), "unreadable": secret("", errors.New("gone"))} {
		if _, _, err := Hello("db1", want, want)(t.Context(), wire.Principal{Role: api.RoleProxy, Hello: api.HelloRequest{ID: "x"}}, &wire.Request{}); err == nil {
			t.Errorf("a token that is %s lets everybody in", name)
		}
	}
}

func TestCertificateReplacesToken(t *testing.T) {
	hello, caller := Hello("db1", nil, nil), wire.Principal{Role: api.RoleProxy, Hello: api.HelloRequest{ID: "p1"}}
	_, _, err := hello(t.Context(), caller, &wire.Request{})
	refused(t, err, api.PlainRefused)
	caller.Identity = &api.Identity{Role: api.RoleProxy, Name: "p1"}
	if p, _, err := hello(t.Context(), caller, &wire.Request{}); err != nil || p.Auth != "tls" {
		t.Errorf("proven by %q: %v", p.Auth, err)
	}
	caller.Role, caller.Identity.Role = api.RoleOperator, api.RoleOperator
	_, _, err = hello(t.Context(), caller, &wire.Request{})
	refused(t, err, api.Forbidden)
}

func TestOnlyTheClustersProxiesBorrow(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, own)
		refused(t, r.MayBorrow(&api.Identity{}), api.Forbidden)
		r.memory = r.Adopt(r.Adopt(r.memory, api.Grant{Cluster: "shop"}), api.Grant{}) // an older keeper names no cluster
		refused(t, r.MayBorrow(&api.Identity{Cluster: "shop"}), api.OK)
		refused(t, r.MayBorrow(&api.Identity{Cluster: "blog"}), api.Forbidden)
		refused(t, r.MayBorrow(nil), api.OK)
	})
}
