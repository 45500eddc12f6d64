package setup

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestJudgeTrial(t *testing.T) {
	host := func(name string, state api.AddressState, hears ...string) api.Proxy {
		return api.Proxy{ID: name, Connected: true, ServiceAddress: &api.AddressReport{Own: name, State: state, Hears: hears, Fault: "why"}}
	}
	good, outside := host("a", api.AddressStandby, "b"), host("", api.AddressOutside)
	for _, c := range []struct {
		proxies []api.Proxy
		want    string
		final   bool
	}{
		{[]api.Proxy{good, host("b", api.AddressStandby, "a"), outside, {ID: "away"}}, "<nil>", false},
		{[]api.Proxy{good, host("b", api.AddressStandby)}, "b gets no VRRP packets from a", false},
		{[]api.Proxy{good, {ID: "old", Connected: true}}, "old has not checked", false},
		{[]api.Proxy{host("a", api.AddressUnfit), host("b", api.AddressUnfit)}, "on a why; on b why", true},
		{[]api.Proxy{outside}, "outside the hosts' network", true},
	} {
		err := judgeTrial(c.proxies)
		if _, isFinal := errors.AsType[final](err); !strings.Contains(fmt.Sprint(err), c.want) || isFinal != c.final {
			t.Errorf("%v (final: %v), want %q", err, isFinal, c.want)
		}
	}
}
