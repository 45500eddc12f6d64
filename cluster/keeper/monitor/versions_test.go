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

func TestUnservedVersionsAreFindings(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 3)
		g.Must(api.MonitorPut, site(), nil)
		text := func(kind finding.Kind) string {
			var view api.ClusterViewAnswer
			g.Must(api.ClusterView, struct{}{}, &view)
			if i := slices.IndexFunc(view.Findings, func(f api.Finding) bool { return f.Kind == string(kind) }); i >= 0 {
				return view.Findings[i].Text
			}
			return ""
		}
		follower := g.Members[(slices.Index(g.Members, g.Leader())+1)%3]
		for _, c := range []struct{ version, want string }{{"7.4.1", "Zabbix proxy dc1 has version 7.4"}, {"7.0.22", ""}} {
			keepertest.Eventually(t, "the finding for "+c.version, func() bool {
				call(t, follower, zabbix.Message{Request: zabbix.ProxyData, Host: "dc1", Version: c.version})
				got, _, _ := strings.Cut(text(finding.ZabbixProxyVersion), ",")
				return got == c.want
			})
		}
		for server, want := range map[string]string{"7.4": "server of version 7.4", "": "its version is not 6.0"} {
			keepertest.Eventually(t, want, func() bool {
				g.Must(api.MonitorUpstream, api.MonitorUpstreamRequest{Speaks: "6.0", Server: server}, nil)
				return strings.Contains(text(finding.ZabbixServerVersion), want)
			})
		}
		keepertest.Eventually(t, "the finding for a silent server", func() bool {
			g.Must(api.MonitorUpstream, api.MonitorUpstreamRequest{Speaks: "7.0", Silent: true}, nil)
			return strings.Contains(text(finding.ZabbixServerSilent), "no Zabbix server has accepted") && text(finding.ZabbixServerVersion) == ""
		})
		keepertest.WantCode(t, "a text as the version", g.Ask(api.MonitorUpstream, api.MonitorUpstreamRequest{Speaks: "6.0", Server: "7.4 run this"}, nil), api.BadRequest)
	})
}
