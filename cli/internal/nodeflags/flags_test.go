package nodeflags

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/node"
)

func TestVisitors(t *testing.T) {
	listen := []string{"10.0.0.1:4885", ":80"}
	var v Visitors
	v.Flags()
	v.ports = []string{"22", "2200-65535"}
	if err := v.Validate(listen); err != nil {
		t.Fatal(err)
	}
	if c := v.Config(); c.Host != "10.0.0.1" || len(c.ConnectFrom) != 2 || !slices.Equal(c.Ports, []node.PortRange{{Low: 22, High: 22}, {Low: 2200, High: 65535}}) {
		t.Errorf("got %+v", c)
	}
	if v.Validate(nil) == nil {
		t.Error("ports without a frame port are accepted")
	}
	v.connectFrom = []string{"none"}
	if err := v.Validate(listen); err != nil || len(v.Config().ConnectFrom) > 0 {
		t.Errorf("none gives %+v, %v", v.Config(), err)
	}
	for _, text := range []string{"", "0", "0-9", "9-8", "9-", "-9", "65536", "1-65536", "ssh", "1-2-3"} {
		v.ports = []string{text}
		if v.Validate(listen) == nil {
			t.Errorf("the ports %q are accepted", text)
		}
	}
}

func TestBalancers(t *testing.T) {
	listen := []string{":4885"}
	v := Visitors{proxyProtocol: []string{"10.0.0.5", "fd00::/8"}}
	if err := v.Validate(listen); err != nil || len(v.Balancers()) != 2 || v.Balancers()[0].String() != "10.0.0.5/32" {
		t.Errorf("got %v, %v", v.Balancers(), err)
	}
	if v.Validate(nil) == nil {
		t.Error("balancers without a frame port are accepted")
	}
	v.proxyProtocol = []string{"balancer"}
	if v.Validate(listen) == nil {
		t.Error("a name is accepted as a network")
	}
}
