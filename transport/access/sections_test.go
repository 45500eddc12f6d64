package access

import (
	"net/netip"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestOp0(t *testing.T) {
	for _, c := range []struct {
		who         api.Identity
		read, write bool
	}{
		{api.Identity{Role: api.RoleOperator}, true, true},
		{api.Identity{Role: api.RoleKeeper}, true, true},
		{api.Identity{Role: api.RoleViewer}, true, false},
		{api.Identity{Role: api.RoleNode}, true, true},
		{api.Identity{Role: api.RoleProxy, Node: true}, true, true},
		{api.Identity{Role: api.RoleProxy}, false, false},
		{api.Identity{Role: api.RoleAgent, Node: true}, false, false},
		{api.Identity{Role: api.RoleClient, Prefixes: []string{"bank/", "shop/"}}, true, true},
		{api.Identity{Role: api.RoleClient, Prefixes: []string{"shop/cart/"}}, false, false},
		{api.Identity{Role: api.RoleClient}, false, false},
	} {
		if read, write := Op0(&c.who, []byte("shop/1"), false), Op0(&c.who, []byte("shop/1"), true); (read == nil) != c.read || (write == nil) != c.write {
			t.Errorf("%+v: query %v, update %v", c.who, read, write)
		}
	}
}

func TestPlainIDs(t *testing.T) {
	rule := api.PlainRule{Sections: []api.PlainSections{
		{From: "10.0.0.0/8", Prefixes: []string{"a/"}}, {From: "10.1.0.0/16", Prefixes: []string{"b/"}}, {From: "fe80::/10"}, {From: "damaged"},
	}}
	for _, c := range []struct {
		from, id string
		want     bool
	}{
		{"10.2.0.1", "a/1", true}, {"10.2.0.1", "b/1", false}, {"10.1.0.1", "b/1", true}, {"::ffff:10.1.0.1", "a/", true}, {"10.1.0.1", "a", false},
		{"fe80::1%eth0", "", true}, {"192.0.2.1", "a/1", false},
	} {
		if got := PlainIDsOf(rule, netip.MustParseAddr(c.from)).Has([]byte(c.id)); got != c.want {
			t.Errorf("%s uses %q: %v", c.from, c.id, got)
		}
	}
}
