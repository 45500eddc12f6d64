package view

import "github.com/zerokeeper/zero/transport/api"

// The verdicts on a fleet or a host group. `zeroctl status` exits with 0 only for Healthy.
const (
	Healthy  = "healthy"
	Warning  = "warning"
	Critical = "critical"
	Unknown  = "unknown" // no leader has answered, so the findings are incomplete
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

// Verdict is the severity of the worst finding, or Healthy if there are only notes.
func Verdict(findings []api.Finding) string {
	switch critical, warnings := Tally(findings); {
	case critical > 0:
		return Critical
	case warnings > 0:
		return Warning
	}
	return Healthy
}
