package view

import "github.com/zerokeeper/zero/transport/api"

// Outage words how long a failover's clients could not write. Its start is known to within one probe of the proxies.
func Outage(s *api.Switch) string {
	if s.OutageAtLeast {
		return "at least " + Millis(s.OutageMS)
	}
	return "about " + Millis(s.OutageMS)
}
