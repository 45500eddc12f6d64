package exchange

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestAvailabilityIsAMetric(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const absent = -1
		r := newRig(t, Config{})
		available := func() int { return r.metric("host_available", "zero-host-1", "zero-proxy") }
		equal(t, available(), absent)
		for _, c := range []struct{ state, want int }{{fsm.Available, 1}, {fsm.Unavailable, 0}, {fsm.AvailabilityUnknown, absent}, {fsm.Available, 1}} {
			contains(t, r.data(fmt.Sprintf(`"interface availability":[{"interfaceid":201,"available":%d,"error":""}]`, c.state)), success)
			equal(t, available(), c.want)
		}
		r.put(fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: "zero-host-1", Proxy: "zero-proxy", Address: "127.0.0.1:20150", Disabled: true}}})
		equal(t, available(), absent)
	})
}
