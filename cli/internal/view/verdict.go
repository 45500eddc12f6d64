package view

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// The verdicts on a fleet or a host group. `zeroctl status` exits with 0 only for Healthy.
const (
	Healthy   = "healthy"
	Announced = "announced" // nothing needs a look, but a host is away on purpose
	Warning   = "warning"
	Critical  = "critical"
	Unknown   = "unknown" // no leader has answered, so the findings are incomplete
)

// Tally counts the findings that need a look. A severity that only a newer keeper knows counts as a warning.
func Tally(findings []api.Finding) (critical, warnings int) {
	for _, f := range findings {
		if f.Severity == api.SeverityCritical {
			critical++
		} else if f.Severity != api.SeverityNote {
			warnings++
		}
	}
	return critical, warnings
}

// Verdict is the severity of the worst finding. With only notes it is Announced or Healthy.
func Verdict(findings []api.Finding) string {
	switch critical, warnings := Tally(findings); {
	case critical > 0:
		return Critical
	case warnings > 0:
		return Warning
	case slices.ContainsFunc(findings, func(f api.Finding) bool { return !f.Deadline.IsZero() }):
		return Announced
	}
	return Healthy
}

// OwnRemedy reports whether a consequence is shown with its remedy: one that has or quotes a command, or was worded for this case.
func OwnRemedy(f api.Finding) bool {
	usual := finding.Kind(f.Kind).New("").Remedy
	return f.Deadline.IsZero() && (len(f.Commands) > 0 || f.Remedy != usual || strings.ContainsRune(f.Remedy, '`'))
}

// ShareRemedy reports whether the remedy below the next incident also serves this one.
func ShareRemedy(in, next finding.Incident) bool {
	return in.Cause.Remedy == next.Cause.Remedy && len(in.Cause.Commands)+len(next.Cause.Commands)+len(in.Consequences) == 0
}
