package monitor_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func TestFeedStoresOwnFigures(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1, func(c *keeper.Config) { c.Monitor.Feed = 20 * time.Millisecond })
		g.Must(api.ConfigPush, api.ConfigPushRequest{Content: "basic: {config_name: c, user: u}\nhost_groups:\n  - {name: g, write: 'a:1,b:1'}\n"}, nil)
		sender := func(role string) func(name string, body any) {
			client, err := transport.NewClient(transport.ClientConfig{
				Dial: simnet.DialContext, Endpoints: []string{g.Leader().Address}, Hello: api.HelloRequest{Role: role, ID: role, Cluster: "c", Address: "b:1", Incarnation: "i"},
			})
			must(t, err)
			t.Cleanup(func() { must(t, client.Close()) })
			return func(name string, body any) {
				must(t, rpc.Call(keepertest.Within(t), client.Query, name, nil, body, nil))
			}
		}
		agent, proxy := sender(api.RoleAgent), sender(api.RoleProxy)
		proxy(api.ProxyRegister, api.ProxyRegisterRequest{})
		newest := func(host, key string) string {
			var answer api.HistoryReadAnswer
			if item := g.State().MonitorItemByKey(host, key); item != nil {
				g.Must(api.HistoryRead, api.HistoryReadRequest{Item: item.ID, Limit: 1}, &answer)
			}
			if len(answer.Values) == 0 {
				return ""
			}
			return answer.Values[0].Value
		}
		for _, want := range []struct{ host, key, value string }{
			{"zero-keeper-k1", "zero.keeper.role", "leader"}, {"zero-group-g", "zero.group.lag", "1.5"}, {"zero-group-g", "zero.group.held", "4"},
			{"zero-agent-b_1", "zero.agent.load1", "0.25"}, {"zero-agent-b_1", "zero.agent.applied", "12"}, {"zero-agent-b_1", "zero.agent.received", ""},
		} {
			keepertest.Eventually(t, want.key+" is "+want.value, func() bool {
				agent(api.AgentHeartbeat, api.AgentHeartbeatRequest{Address: "b:1", Source: "a:1", LagMS: 1500, Applied: "0-1-5,1-2-7", SystemInfo: api.SystemInfo{LoadAvg: api.LoadAvg{Avg1Min: 0.25}}})
				proxy(api.ProxyHeartbeat, api.ProxyHeartbeatRequest{Status: api.StatusReady, Held: map[string]int{"g": 4}})
				return newest(want.host, want.key) == want.value
			})
		}
		takeover := api.MonitorPutRequest{Hosts: []api.MonitorHost{{Name: "zero-group-g"}}, Replace: true}
		keepertest.WantCode(t, "replace one of zero's hosts", g.Ask(api.MonitorPut, takeover, nil), api.Conflict)
	})
}

func TestFeedWaitsForRoom(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		for i := range 10 {
			var r api.MonitorPutRequest
			for j := range 1000 {
				r.Hosts = append(r.Hosts, api.MonitorHost{Name: fmt.Sprint("h", i*1000+j)})
			}
			g.Must(api.MonitorPut, r, nil)
		}
		const rounds = 20
		feed, before := g.Leader().Keeper.Monitor().Feeder(), g.State().Index()
		for range rounds {
			keepertest.WantCode(t, "feed", feed(t.Context()), api.RateLimited)
		}
		if entries := g.State().Index() - before; entries > rounds/2 {
			t.Errorf("%d rounds wrote %d entries", rounds, entries)
		}
		g.Must(api.MonitorRemove, api.MonitorRemoveRequest{Kind: "host", Name: "h0"}, nil)
		must(t, feed(t.Context()))
	})
}
