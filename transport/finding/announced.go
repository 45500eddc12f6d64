package finding

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// AnnouncedWork is about a host that is away on purpose. The subject is the host's name, or "cluster" for a new leader.
var AnnouncedWork = note("announced-work", "Take no other host away until `zeroctl status` exits with 0.")

// Announced returns a finding as a note of the announced work that ends at the deadline.
func Announced(f api.Finding, deadline time.Time) api.Finding {
	f.Severity, f.Unannounced, f.Deadline = api.SeverityNote, f.Severity, deadline.UTC().Truncate(time.Second)
	return f
}

// Unannounced returns the findings with their usual severities, for a caller that waits until the fleet is whole.
func Unannounced(list []api.Finding) []api.Finding {
	list = slices.Clone(list)
	for i, f := range list {
		list[i].Severity, list[i].Unannounced, list[i].Deadline = cmp.Or(f.Unannounced, f.Severity), "", time.Time{}
	}
	return list
}
