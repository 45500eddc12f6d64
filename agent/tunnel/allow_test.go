package tunnel

import (
	"net/netip"
	"testing"
)

func TestRules(t *testing.T) {
	for _, c := range []struct {
		rule, host, resolved string
		want                 bool
	}{
		{"127.0.0.1:22", "localhost", "127.0.0.1:22", true},
		{"127.0.0.1:22", "", "127.0.0.1:23", false},
		{"127.0.0.0/8:*", "", "127.0.0.9:1", true},
		{"localhost:22", "localhost", "[::1]:22", true},
		{"localhost:22", "localhost", "10.0.0.1:22", false},
		{"[::1]:80-89", "", "[::1]:89", true},
		{"[::1]:80-89", "", "[::1]:79", false},
		{"[fd00::/8]:*", "", "[fd01::1]:1", true},
		{"[::ffff:10.0.0.1]:1", "", "10.0.0.1:1", true},
		{"DB1.example:1", "db1.EXAMPLE.", "10.0.0.1:1", true},
		{"db1.example:1", "db2.example", "10.0.0.1:1", false},
		{"db1.example:1", "db1.example", "127.0.0.1:1", false},
		{"0.0.0.0/0:*", "", "192.0.2.1:1", true},
		{"0.0.0.0/0:*", "", "127.0.0.1:1", false},
		{"0.0.0.0/0:*", "", "0.0.0.0:1", false},
		{"0.0.0.0/0:*", "", "169.254.1.1:1", false},
		{"[::/0]:*", "", "[::1]:1", false},
	} {
		if r, ok := parseRule(c.rule); !ok || r.permits(c.host, netip.MustParseAddrPort(c.resolved)) != c.want {
			t.Errorf("%+v: parsed %t as %+v", c, ok, r)
		}
	}
	for _, bad := range []string{"", "*", "*:22", ":22", "db1", "db1:0", "db1:9-8", "db1:65536", "10.0.0.256:1", "10.0.0.0/33:1", "::1:22"} {
		if _, err := parsePolicy([]string{bad}, nil); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestListenRules(t *testing.T) {
	narrow, wide := must(parsePolicy(nil, []string{"10.0.0.0/8"})), must(parsePolicy(nil, []string{"0.0.0.0"}))
	if a, _, _ := wide.listenAddress(t.Context(), "[::]:1"); a != netip.IPv6Unspecified() {
		t.Errorf("[::] became %v", a)
	}
	for address, want := range map[string]bool{"127.0.0.1:1": true, "[::1]:1": true, "10.1.1.1:1": true, "192.0.2.1:1": false, ":1": false, "0.0.0.0:1": false} {
		if _, _, err := narrow.listenAddress(t.Context(), address); (err == nil) != want {
			t.Errorf("%s: %v", address, err)
		}
		if _, _, err := wide.listenAddress(t.Context(), address); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyACertainRefusalExcludesATarget(t *testing.T) {
	p := must(parsePolicy([]string{"127.0.0.1:22", "0.0.0.0/0:80", "db1:3306", "localhost:53"}, nil))
	for address, want := range map[string]bool{
		"127.0.0.1:22": false, "[::ffff:127.0.0.1]:22": false, "any.test:22": false, "10.0.0.1:80": false, "DB1.:3306": false,
		"alias.test:53": false, "[::1]:53": false, "db1:mysql": false, "": false,
		"127.0.0.1:23": true, "10.0.0.1:22": true, "127.0.0.1:80": true, "db2:3306": true, "10.0.0.1:3306": true, "db1:81": true,
	} {
		if p.excludes(address) != want || !(policy{}).excludes(address) {
			t.Errorf("%q: want %t, and true without rules", address, want)
		}
	}
}
