package agent

import (
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/transport/finding"
)

// leaseAlarms gives the lease's two topics their kinds.
type leaseAlarms struct{ alarms *health.Alarms }

func (l leaseAlarms) SetWarning(topic, text string) {
	kind := finding.LeaseUnusable
	if topic == "guard" {
		kind = finding.GuardDown
	}
	l.alarms.SetWarning(kind, text)
}
