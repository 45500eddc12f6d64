package groups

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// settingsText shows the rules of switching, named as in the configuration.
func settingsText(t *text.Writer, s api.GroupSettings) {
	length := func(ms int64) string { return (time.Duration(ms) * time.Millisecond).String() }
	load, binlog := "not checked", "not checked"
	if s.NeedLoadCheck {
		load = fmt.Sprint(s.SafeLoad)
	}
	if s.NeedBinlogCheck {
		binlog = view.Size(uint64(s.SafeBinlogDelay))
	}
	votes, ack, lag := "not needed", "not needed", "not checked"
	if s.NeedVote {
		votes = fmt.Sprintf("more than %d%%, or all", s.VoteRatio)
	}
	if s.AutoAckAfterMS > 0 {
		ack = "needed, or after " + length(s.AutoAckAfterMS)
	}
	if s.AutoAckAfterMS > 0 && s.FailoversPerHour > 0 {
		ack = fmt.Sprintf("%s, or once all servers are back and nothing was lost (failovers_per_hour %d)", length(s.AutoAckAfterMS), s.FailoversPerHour)
	}
	if s.SafeLagMS > 0 {
		lag = length(s.SafeLagMS)
	}
	t.Fields("enable_switch", fmt.Sprint(s.EnableSwitch), "auto_failover", fmt.Sprint(s.AutoFailover), "auto_clone", fmt.Sprint(s.AutoClone), "policy", s.Policy,
		"need_vote", votes, "backend_ping_count", fmt.Sprint(s.Probes), "frequency", length(s.FrequencyMS), "auto_ack_after", ack,
		"safe_load", load, "safe_binlog_delay", binlog, "safe_lag", lag, "binlog_wait_time", length(s.BinlogWaitMS),
		"drain_timeout", length(s.DrainTimeoutMS), "fence_timeout", length(s.FenceTimeoutMS),
		"prefer", cmp.Or(strings.Join(s.Prefer, ", "), "none"), "never", cmp.Or(strings.Join(s.Never, ", "), "none"),
		"observers", cmp.Or(strings.Join(s.Observers, ", "), "none"), "cross_zone_ack", fmt.Sprint(s.CrossZoneAck), "clone_alone", fmt.Sprint(s.CloneAlone),
		"write_alone", fmt.Sprint(s.WriteAlone))
}
