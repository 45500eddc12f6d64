package health

import "time"

// restSlowness stretches the interval of a check while the keepers let the checks rest, as in package drill.
const restSlowness = 12

// Pace reports whether the keepers let readiness checks rest. A nil Pace never does.
type Pace func() bool

// Due reports whether a check of that interval is due again.
func (rests Pace) Due(last time.Time, every time.Duration) bool {
	if rests != nil && rests() {
		every *= restSlowness
	}
	return time.Since(last) >= every
}
