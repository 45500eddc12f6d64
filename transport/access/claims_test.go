package access

import (
	"errors"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestClaimedRoles(t *testing.T) {
	for _, c := range []struct {
		id   api.Identity
		want []string
	}{
		{api.Identity{Role: "keeper"}, []string{"keeper"}},
		{api.Identity{Role: "proxy"}, []string{"proxy", "viewer"}},
		{api.Identity{Role: "proxy", Node: true}, []string{"proxy", "node", "viewer"}},
		{api.Identity{Role: "node"}, []string{"node", "viewer"}},
		{api.Identity{Role: "agent", Node: true}, []string{"agent"}},
		{api.Identity{Role: "operator"}, []string{"operator", "viewer", "client"}},
		{api.Identity{Role: "viewer"}, []string{"viewer"}},
		{api.Identity{Role: "client"}, []string{"client"}},
		{api.Identity{Role: "king"}, nil},
	} {
		for _, role := range append([]string{"king", ""}, roleNames...) {
			if err := Claims(c.id, api.HelloRequest{Role: role}); (err == nil) != slices.Contains(c.want, role) {
				t.Errorf("%+v claims the role %q: %v", c.id, role, err)
			}
		}
	}
}

func TestClaimedNames(t *testing.T) {
	proxy := api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "shop", Node: true}
	agent := api.Identity{Role: api.RoleAgent, Name: "a1", Datasource: "db1:3306"}
	for _, c := range []struct {
		id    api.Identity
		hello api.HelloRequest
		ok    bool
	}{
		{proxy, api.HelloRequest{Role: api.RoleProxy, ID: "p1", Cluster: "shop", Address: "any:1"}, true},
		{proxy, api.HelloRequest{Role: api.RoleProxy, ID: "p2", Cluster: "shop"}, false},
		{proxy, api.HelloRequest{Role: api.RoleProxy, ID: "p1", Cluster: "bank"}, false},
		{proxy, api.HelloRequest{Role: api.RoleProxy, ID: "p1"}, false},
		{proxy, api.HelloRequest{Role: api.RoleNode, ID: "p1"}, true},
		{proxy, api.HelloRequest{Role: api.RoleNode, ID: "p2"}, false},
		{agent, api.HelloRequest{Role: api.RoleAgent, ID: "a1", Address: "db1:3306"}, true},
		{agent, api.HelloRequest{Role: api.RoleAgent, ID: "a2", Address: "db1:3306"}, false},
		{agent, api.HelloRequest{Role: api.RoleAgent, ID: "a1", Address: "db2:3306"}, false},
		{api.Identity{Role: api.RoleClient, Name: "shop"}, api.HelloRequest{Role: api.RoleClient, ID: "worker-7"}, true},
		{api.Identity{Role: api.RoleClient, Name: "shop"}, api.HelloRequest{Role: api.RoleClient, ID: "shop", Cluster: "bank"}, false},
	} {
		if err := Claims(c.id, c.hello); c.ok && err != nil || !c.ok && !errors.Is(err, api.ErrForbidden) {
			t.Errorf("%+v says %+v: %v", c.id, c.hello, err)
		}
	}
}
