package monitor

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// complainInterval is the pause between two complaints to the leader, which forgets them after 15 seconds.
const complainInterval = 3 * time.Second

// complain tells the leader of the keepers while the Zabbix server has a foreign version or accepts no report, until ctx ends.
func (r *Reporter) complain(ctx context.Context) {
	served := condition{log: r.cfg.Logger, bad: "the Zabbix server does not serve this zeroproxy", good: "the Zabbix server serves this zeroproxy again"}
	told := condition{log: r.cfg.Logger, bad: "cannot tell the keepers about the Zabbix server's fault", good: "the keepers know about the Zabbix server's fault"}
	accepted := time.Now()
	for wait.Sleep(ctx, complainInterval) {
		if r.accepted.Swap(false) {
			accepted = time.Now()
		}
		report, err := r.dialect.mismatch()
		served.set(err)
		if report.Silent = err == nil && time.Since(accepted) >= pollPatience; err == nil && !report.Silent {
			continue
		}
		call, cancel := context.WithTimeout(ctx, keeperTimeout)
		err = rpc.Call(call, r.cfg.Keepers.Query, api.MonitorUpstream, nil, report, nil)
		cancel()
		if ctx.Err() == nil {
			told.set(err)
		}
	}
}
