package directory_test

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestServiceReachesTheReplica(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n := follow(t, g)
		admits := func(want ...string) {
			t.Helper()
			for _, token := range []string{"one", "two", ""} {
				if _, ok := n.Service("网站").Admits(token); ok != slices.Contains(want, token) {
					t.Errorf("token %q is admitted: %v", token, ok)
				}
			}
		}
		put := service("网站")
		put.Allow = []string{"10.1.2.3/8", "::1"}
		one := n.sees(g, api.ServicePut, put)
		admits("one")
		s := n.Service(put.Name)
		own, _ := s.Host("v6")
		fallback, _ := s.Host("unknown")
		if own != put.Hosts[1] || fallback != put.Hosts[0] || s.By != "dba" || !slices.Equal(s.Allow, []string{"10.0.0.0/8", "::1/128"}) {
			t.Errorf("the replica has %+v", s)
		}
		two := n.sees(g, api.ServiceTokenAdd, api.ServiceTokenAddRequest{Name: put.Name, Digest: api.Digest("two")})
		admits("one", "two")
		wantNoDigest(t, g, api.ServiceList, struct{}{})
		keepertest.WantCode(t, "a token as its id", g.Ask(api.ServiceTokenRevoke, api.ServiceTokenRevokeRequest{Name: put.Name, ID: "one"}, nil), api.KeyMissing)
		n.sees(g, api.ServiceTokenRevoke, api.ServiceTokenRevokeRequest{Name: put.Name, ID: one.ID})
		admits("two")
		last := n.sees(g, api.ServiceTokenRevoke, api.ServiceTokenRevokeRequest{Name: put.Name, ID: two.ID})
		admits()
		put.Open, put.TokenDigest, put.IfIndex = true, nil, &one.Index
		keepertest.WantCode(t, "an outdated put", g.Ask(api.ServicePut, put, nil), api.Conflict)
		put.IfIndex = &last.Index
		n.sees(g, api.ServicePut, put)
		admits("one", "two", "")
		n.sees(g, api.ServiceDelete, api.ServiceRequest{Name: put.Name})
		admits()
	})
}

func TestBadServices(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		for _, change := range []string{
			`"name":""`, `"name":"a\nb"`, `"name":"a "`, `"hosts":[]`, `"hosts":[{},{"field":"default"}]`, `"hosts":[{"field":""}]`,
			`"hosts":[{"host":""}]`, `"hosts":[{"host":"[::1]"}]`, `"hosts":[{"host":"http://a"}]`, `"hosts":[{"host":"a..b"}]`,
			`"hosts":[{"host":"127.1"}]`, `"hosts":[{"host":"0x7f000001"}]`, `"hosts":[{"host":"fe80::1%\n"}]`,
			`"hosts":[{"service":"0"}]`, `"hosts":[{"service":"65536"}]`, `"hosts":[{"service":"-1"}]`,
			`"allow":["10.0.0.0/33"]`, `"allow":["::ffff:10.0.0.1"]`, `"allow":[""]`, `"proxyProtocol":3`, `"maxConnections":-1`, `"bytesPerSecond":-1`,
			`"idleTimeoutMs":-1`, `"halfCloseTimeoutMs":1099511627776`, `"tokenDigest":"YQ=="`, `"tokenDigest":null`,
			`"tokenDigest":"` + base64.StdEncoding.EncodeToString(api.Digest("")) + `"`,
		} {
			put := service("s")
			must(t, json.Unmarshal([]byte("{"+change+"}"), &put))
			keepertest.WantCode(t, change, g.Ask(api.ServicePut, put, nil), api.BadRequest)
		}
	})
}

func TestListContinuesAfterADeletedRow(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		for _, name := range []string{"ab", "a", "b"} {
			g.Must(api.ServicePut, service(name), nil)
		}
		var first, rest api.ServiceListAnswer
		g.Must(api.ServiceList, api.Page{Limit: 1}, &first)
		g.Must(api.ServiceDelete, api.ServiceRequest{Name: first.Next}, nil)
		g.Must(api.ServiceList, api.Page{Limit: 2, Cursor: first.Next}, &rest)
		if len(rest.Services) != 2 || rest.Services[0].Name != "ab" || rest.Next != "" {
			t.Errorf("the second page is %+v", rest)
		}
	})
}
