package monitor_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestSilentProxyIsAFinding(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g, put := keepertest.Start(t, 3), site()
		put.Proxies = append(put.Proxies, api.MonitorProxy{Name: "spare"})
		put.Hosts = append(put.Hosts, api.MonitorHost{ID: 3, InterfaceID: 3, Name: "retired", Proxy: "spare", Disabled: true})
		g.Must(api.MonitorPut, put, nil)
		silent := func() (names []string) {
			var view api.ClusterViewAnswer
			g.Must(api.ClusterView, struct{}{}, &view)
			for _, f := range view.Findings {
				if f.Kind == string(finding.ZabbixProxySilent) {
					names = append(names, f.Subject)
				}
			}
			return names
		}
		follower := g.Members[(slices.Index(g.Members, g.Leader())+1)%3]
		available := func() bool {
			call(t, follower, zabbix.Message{Request: zabbix.ProxyData, Host: "dc1", Version: "7.0.22",
				Availability: []zabbix.Availability{{InterfaceID: 1, Available: zabbix.Available}}})
			return len(silent()) == 0 && list(g, "host").Hosts[0].Availability == "available"
		}
		keepertest.Eventually(t, "the host is available", available)
		keepertest.Eventually(t, "only the proxy with an enabled host is silent, and that host is unknown", func() bool {
			g.Leader().Keeper.Monitor().AgeContacts()
			h := list(g, "host").Hosts[0]
			return slices.Equal(silent(), []string{"dc1"}) && h.Availability == "unknown" && strings.Contains(h.Error, "Zabbix proxy dc1")
		})
		keepertest.Eventually(t, "a contact with a follower ends the silence", available)
	})
}
