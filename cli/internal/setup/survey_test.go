package setup

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/conf"
)

func TestBadOptionsAreRefused(t *testing.T) {
	for want, o := range map[string]Options{
		`--roles "server"`:    {Roles: []string{"keeper", "server"}},
		"--roles is empty":    {Roles: []string{}},
		"--port mysql=3307":   {Ports: map[string]int{"mysql": 3307}},
		"--port proxy=70000":  {Ports: map[string]int{"proxy": 70000}},
		`--address "0.0.0.0"`: {IP: "0.0.0.0"},
		`--group "a: b"`:      {Group: "a: b"},
		"--dba-password-ref":  {AdminPassword: "hunter2"},
	} {
		refusal, ok := errors.AsType[*Refusal](o.normalise())
		if !ok || !strings.Contains(refusal.Error(), want) || strings.Contains(refusal.Error(), "hunter2") {
			t.Errorf("%s: %v", want, refusal)
		}
	}
}

func TestChooseAddress(t *testing.T) {
	for _, c := range []struct{ given, has, want string }{
		{"", "127.0.0.1 fe80::1 192.0.2.1 2001:db8::1", "192.0.2.1"},
		{"", "::1 2001:db8::1", "2001:db8::1"},
		{"", "192.0.2.1 192.0.2.2", ""},
		{"192.0.2.2", "192.0.2.1 192.0.2.2", "192.0.2.2"},
		{"192.0.2.9", "192.0.2.1", ""},
	} {
		var addresses []net.Addr
		for ip := range strings.FieldsSeq(c.has) {
			addresses = append(addresses, &net.IPNet{IP: net.ParseIP(ip)})
		}
		if got, err := chooseAddress(c.given, addresses); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestKeeperAddress(t *testing.T) {
	for given, want := range map[string]string{
		"db1": "db1:7001", "db1:7002": "db1:7002", "2001:db8::1": "[2001:db8::1]:7001", "[2001:db8::1]": "[2001:db8::1]:7001",
		"": "", "db1:x": "", "http://db1": "", "zero-join-1.operator.x": "",
	} {
		if got, err := keeperAddress(given); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", given, got, err, want)
		}
	}
}

func TestNewFleetHasTheSafeChoices(t *testing.T) {
	text, err := view{}.firstConfiguration(firstCluster, confedit.Group{Name: "007", Flavor: "mysql", Servers: []string{"[2001:db8::1]:3306"}}, conf.NewestEdition)
	if err != nil {
		t.Fatal(err)
	}
	c, err := conf.Parse([]byte(text), conf.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if g := c.HostGroups[0]; g.Name != "007" || !g.Switch.AutoFailover || !g.Switch.Failsafe || !g.Switch.AutoClone || g.Switch.HungAfter.Seconds() != 5 {
		t.Errorf("%+v", g)
	}
}
