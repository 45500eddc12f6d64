package confedit

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestSetServiceAddress(t *testing.T) {
	text, before := "basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups: [{name: g, write: 'a:1'}]\n", new(conf.Config)
	for _, address := range []string{"10.0.0.100:6033", "[fd00::100]:3306", ""} {
		next, err := SetServiceAddress(address)(text)
		if err != nil {
			t.Fatal(err)
		}
		c, err := conf.Parse([]byte(next), conf.Options{})
		if err != nil || c.ServiceAddress != address || strings.Contains(string(conf.ForProxies([]byte(next))), "service_address") {
			t.Fatalf("%q: %v in\n%s", address, err, next)
		}
		if lost := conf.Removals(before, c); (len(lost) > 0) != (before.ServiceAddress != "") {
			t.Errorf("from %q to %q a push warns of %q", before.ServiceAddress, address, lost)
		}
		text, before = next, c
	}
	for _, bad := range []string{"10.0.0.100", "db:6033", "127.0.0.1:6033", "10.0.0.100:0", "[fd00::1%eth0]:1", "224.0.0.18:1"} {
		if _, err := SetServiceAddress(bad)(text); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
