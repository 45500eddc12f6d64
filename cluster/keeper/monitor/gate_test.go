package monitor_test

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestClosedMachinePortNeedsTheRule(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		authority, err := trust.NewAuthority("test")
		must(t, err)
		holder := trust.New()
		g := keepertest.Start(t, 1, func(c *keeper.Config) { c.Trust = holder })
		for i, c := range []struct {
			mode         api.TrustMode
			rule, served bool
		}{{api.TrustMixed, false, true}, {api.TrustClosed, false, false}, {api.TrustClosed, true, true}} {
			roster := authority.Roster(c.mode)
			roster.Version, roster.Plain.Zabbix = uint64(i+1), c.rule
			must(t, holder.SetRoster(roster))
			conn, err := simnet.Dial(t.Context(), g.Members[0].Address)
			must(t, err)
			defer conn.Close()
			must(t, zabbix.Limits{}.Send(conn, zabbix.FlagProtocol, &zabbix.Message{Request: zabbix.SenderData}))
			frame, err := zabbix.Limits{}.Receive(conn)
			must(t, err)
			if refused := strings.Contains(string(frame.Body), "--zabbix-listen"); refused == c.served {
				t.Errorf("%s, with the rule %v: %s", c.mode, c.rule, frame.Body)
			}
		}
	})
}
