package setup

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestSpellAddress(t *testing.T) {
	for given, want := range map[string]string{
		"DB1.Example.com.": "db1.example.com", "2001:DB8:0::1": "2001:db8::1", "::ffff:10.0.0.1": "10.0.0.1",
		"localhost": "", "127.0.1.1": "", "10.0.0.256": "", "db1:3306": "", "db1\nx": "", "fe80::1": "",
	} {
		if got, err := spellAddress(given); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v", given, got, err)
		}
	}
}

func TestPlaceOfAName(t *testing.T) {
	for _, c := range []struct{ resolved, has, want string }{
		{"127.0.1.1", "127.0.0.1 10.0.0.1", "10.0.0.1"},
		{"127.0.1.1", "127.0.0.1 2001:db8::1", "2001:db8::1"},
		{"127.0.1.1", "10.0.0.1 192.0.2.1", ""},
		{"127.0.1.1 10.0.0.1", "192.0.2.1 10.0.0.1", "10.0.0.1"},
		{"10.0.0.2", "10.0.0.1", ""},
	} {
		var resolved []netip.Addr
		for ip := range strings.FieldsSeq(c.resolved) {
			resolved = append(resolved, netip.MustParseAddr(ip))
		}
		var addresses []net.Addr
		for ip := range strings.FieldsSeq(c.has) {
			addresses = append(addresses, &net.IPNet{IP: net.ParseIP(ip), Mask: net.CIDRMask(120, 128)})
		}
		p, err := placeOf("db1", resolved, addresses)
		if (err != nil) != (c.want == "") || err == nil && (p.host != "db1" || p.ip().String() != c.want) {
			t.Errorf("%+v: %+v, %v", c, p, err)
		}
	}
}

func TestMoveKeepsTheOperatorsSettings(t *testing.T) {
	r := record{
		Options: Options{IP: "db1"}, Keepers: []string{"db1:7001"}, Moving: &moving{Former: []string{"10.0.0.1"}},
		Networks: localnet.Networks{netip.MustParsePrefix("10.0.0.0/8")},
	}
	text := "http: 0.0.0.0:7201\nkeepers:\n- 10.0.0.1:7001\n# the second\n- 10.0.0.2:7001\n# ours\nmysql: \"10.0.0.1:3307\"\nzabbix-server: 10.0.0.10:10051"
	const want = `http: 0.0.0.0:7201
keepers: ["db1:7001"]
# ours
mysql: ":3307"
zabbix-server: 10.0.0.10:10051
local-networks: ["10.0.0.0/8"]
advertise: "db1:3307"
`
	for range 2 {
		var err error
		if text, err = r.movedSettings(api.RoleProxy, text); err != nil || text != want {
			t.Fatalf("%v:\n%s", err, text)
		}
	}
}
