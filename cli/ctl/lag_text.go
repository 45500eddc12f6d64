package ctl

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// behindText is a lag or an age in whole seconds. It is empty if the value is unknown.
func behindText(ms *int64) string {
	if ms == nil {
		return ""
	}
	return fmt.Sprintf("%d s", *ms/1000)
}

// lagText is a replica's lag, with the delay that an operator chose.
func lagText(d api.GroupMember) string {
	if d.LagMS == nil || d.DelayS == 0 {
		return behindText(d.LagMS)
	}
	return fmt.Sprintf("%s (delay %d s)", behindText(d.LagMS), d.DelayS)
}
