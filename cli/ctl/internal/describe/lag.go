package describe

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// Behind is a lag or an age in whole seconds. It is empty if the value is unknown.
func Behind(ms *int64) string {
	if ms == nil {
		return ""
	}
	return fmt.Sprintf("%d s", *ms/1000)
}

// Lag is a replica's lag, with the delay that an operator chose.
func Lag(d api.GroupMember) string {
	if d.LagMS == nil || d.DelayS == 0 {
		return Behind(d.LagMS)
	}
	return fmt.Sprintf("%s (delay %d s)", Behind(d.LagMS), d.DelayS)
}
