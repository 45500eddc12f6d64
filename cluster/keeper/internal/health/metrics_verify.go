package health

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/verify"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

var (
	metricVerified = groupMetric("zero_keeper_group_verified_timestamp_seconds", "The end of the last comparison of all tables; 0 before the first.")
	metricDiffers  = groupMetric("zero_keeper_group_data_differs", "1 while the servers of the host group are known to differ in rows or definitions.")
	metricDrifted  = groupMetric("zero_keeper_group_drifted_servers", "Servers whose data a majority has outvoted.")
)

// comparisons exports what the comparisons of a group's rows have found.
func (c *collector) comparisons(out samples, state *fsm.State, g *fsm.HostGroup) {
	summary, drifted := verify.Summary(state, g), 0.0
	for _, address := range g.Datasources {
		if fsm.Drift(state, address) != "" {
			drifted++
		}
	}
	out.gauge(metricVerified, time.Duration(fsm.VerificationOf(state, g).Full.Ended).Seconds(), g.Name)
	out.flag(metricDiffers, summary != nil && summary.Result == api.VerifyDiffers, g.Name)
	out.gauge(metricDrifted, drifted, g.Name)
}
