package traffic

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestABalancersClientIsJudgedAndNamed(t *testing.T) {
	const inside, outside = "PROXY TCP4 192.0.2.7 198.51.100.1 9 443\r\n", "PROXY TCP4 203.0.113.7 198.51.100.1 9 443\r\n"
	keeper, query := echo(t, "keeper", "127.0.0.1"), framed(wire.OpAgent, []byte("query"))
	r := start(t, func(r *rig) {
		r.balancers, r.sections.From = loopback, loopback
		r.sections.Keepers = func() []string { return []string{"127.0.0.1:" + keeper.Service} }
	})
	r.change(func(s *api.Service) { s.Allow, s.ProxyProtocol = []string{"192.0.2.0/24"}, 1 })
	request := frame("web", "a", "old") + "data"
	r.expect(r.dial(), inside+request, "a:"+inside+"data")
	r.expect(r.dial(), outside+request, "")
	r.expect(r.dial(), request, "")
	r.expect(r.dial(), query, "keeper:"+query)
	r.expect(r.dial(), outside+query, "") // a balancer on this host must not open the sections to its clients
}
