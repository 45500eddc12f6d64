package exchange

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestADirectAgentGetsBuiltInMacrosExpanded(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const key = "k[{HOST.HOST},{HOST.NAME},{HOST.CONN},{HOST.IP},{HOST.DNS},{HOST.PORT},{HOST.OTHER}]"
		r := newRig(t, Config{})
		for _, c := range []struct{ host, address, want string }{
			{"no address", "", "k[no address,no address,127.0.0.1,127.0.0.1,,10050,{HOST.OTHER}]"},
			{"v6", "[fd00::1]:7", "k[v6,v6,fd00::1,fd00::1,,7,{HOST.OTHER}]"},
			{"named", "db.example:8", "k[named,named,db.example,,db.example,8,{HOST.OTHER}]"},
		} {
			r.put(fsm.PutMonitor{
				Hosts: []fsm.MonitorHost{{Name: c.host, Address: c.address, Allow: loopback}},
				Items: []fsm.MonitorItem{{Host: c.host, Key: key, Type: fsm.ItemActive, DelayS: 1}},
			})
			contains(t, r.ask(`{"request":"active checks","host":"`+c.host+`"}`), `"key":"`+c.want+`"`, `"key_orig":"`+key+`"`)
		}
	})
}
