package finding

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Incident is a cause with its consequences.
type Incident struct {
	Key          string
	Cause        api.Finding
	Consequences []api.Finding
	Severity     api.Severity // of its worst finding
	StopsWrites  bool         // true if any of its findings does
}

// Incidents groups findings by their incident, the most severe first. A finding without a key is an incident of its own.
// If the list lacks an incident's cause, its first finding stands in.
func Incidents(list []api.Finding) []Incident {
	var all []Incident
	index := map[string]int{}
	for _, f := range list {
		key := cmp.Or(f.Incident, ownKey(f))
		i, seen := index[key]
		if !seen || !f.Consequence && !all[i].Cause.Consequence {
			index[key] = len(all)
			all = append(all, Incident{Key: key, Cause: f, Severity: f.Severity, StopsWrites: f.StopsWrites})
			continue
		}
		in := &all[i]
		in.StopsWrites = in.StopsWrites || f.StopsWrites
		if bySeverity(f.Severity, in.Severity) < 0 {
			in.Severity = f.Severity
		}
		if !f.Consequence {
			in.Cause, f = f, in.Cause
		}
		in.Consequences = append(in.Consequences, f)
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return bySeverity(a.Severity, b.Severity) })
	return all
}

// ownKey is the incident of a finding that shares it with no other.
func ownKey(f api.Finding) string { return f.Kind + "/" + f.Group + "/" + f.Subject }

// bySeverity orders the more severe first.
func bySeverity(a, b api.Severity) int {
	return slices.Index(severities, a) - slices.Index(severities, b)
}
