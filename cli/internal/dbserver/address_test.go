package dbserver

import (
	"net/netip"
	"strings"
	"testing"
)

func TestBindAddress(t *testing.T) {
	for _, c := range []struct{ version, found, others, want, moved string }{
		{"10.11.1", "127.0.0.1", "172.17.0.1 2001:db8::1", "0.0.0.0", "0.0.0.0"},
		{"10.11.1", "", "192.0.2.1", "", ""},
		{"10.11.1", "10.0.0.1", "", "0.0.0.0", "0.0.0.0"},
		{"10.11.1", "10.0.0.1", "172.17.0.1", "10.0.0.1", "10.0.0.2"},
		{"10.11.1", "127.0.0.1", "192.0.2.1", "127.0.0.1,10.0.0.1", "127.0.0.1,10.0.0.2"},
		{"10.6.1", "127.0.0.1", "192.0.2.1", "10.0.0.1", "10.0.0.2"},
	} {
		var others []netip.Addr
		for ip := range strings.FieldsSeq(c.others) {
			others = append(others, netip.MustParseAddr(ip))
		}
		s := Server{Found: Facts{Variables: Variables{"version": c.version + "-MariaDB", "bind_address": c.found}}}
		s.Locate("10.0.0.1", netip.MustParseAddr("10.0.0.1"), others)
		first := s.bindAddress()
		s.Locate("db1", netip.MustParseAddr("10.0.0.2"), others)
		if first != c.want || s.bindAddress() != c.moved {
			t.Errorf("%+v: %q, and then %q", c, first, s.bindAddress())
		}
	}
}
