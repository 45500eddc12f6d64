package zabbix

import (
	"encoding/json"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestReplicaFeedsTheHistory(t *testing.T) {
	testkit.NeedMaria(t)
	t.Parallel()
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Light, Hosts: 6})
	s, err := stage.Set(t.Context(), f, stage.Config{Proxies: 1, Servers: 2, KeeperArgs: []string{"--monitor-feed", "1s"}})
	must(t, err)
	host := api.FigureHost("zero", "agent", s.Servers[1].Addr())
	for _, figure := range api.AgentFigures {
		await(t, func() error {
			res, err := f.Zeroctl(t.Context(), "monitor", "history", host, figure.Key, "-o", "json")
			must(t, err)
			var a api.HistoryReadAnswer
			return expect(json.Unmarshal([]byte(res.Stdout), &a) == nil && len(a.Values) > 0, "%s: %+v", figure.Key, res)
		})
	}
}
