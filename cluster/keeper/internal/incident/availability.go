package incident

import (
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// refusals turn clients away, even where no host is at fault.
var refusals = kinds{finding.UserRefused, finding.UserLockedOut, finding.ProxyFull, finding.PoolFull, finding.ServiceAddressShared}

// Degrades reports whether a finding says that a host group serves its clients worse, or would survive less. Its causes and
// consequences then belong to the incident about that group's availability.
func Degrades(f api.Finding) bool {
	c := classOf(f)
	ofHost := c.anchor != alone && c.anchor != atTroubled
	stops := c.stops || c.stopsPrimary || c.ofSite
	fault := f.Severity == api.SeverityCritical && slices.Contains(anyFault, finding.Kind(f.Kind))
	return ofHost || stops || fault || slices.Contains(refusals, finding.Kind(f.Kind))
}
