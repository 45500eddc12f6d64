package main

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// health is how far a side has recovered.
type health int

const (
	unwell    health = iota
	cloning          // zero rebuilds a server
	unarmed          // whole or comparing, but the next failover waits for an acknowledgement
	comparing        // whole and armed, but a server serves no reads until the running comparison ends
	whole            // and armed
)

const (
	// armPatience is the time that a whole fleet gets to arm itself.
	armPatience = 15 * time.Second
	// workPatience is the time for a clone or a comparison that zero has begun.
	workPatience = 30 * time.Minute
)

func (s status) has(kind finding.Kind) bool {
	return slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Kind == string(kind) })
}

// problems are the findings that need a person.
func (s status) problems() []api.Finding {
	return slices.DeleteFunc(finding.Unannounced(s.Findings), func(f api.Finding) bool { return f.Severity == api.SeverityNote })
}

func (s status) health() health {
	if len(s.Groups) != 1 {
		return unwell
	}
	group := s.Groups[0]
	compares := s.has(finding.RowsUncompared) && group.Verify != nil && group.Verify.Running
	other := slices.ContainsFunc(s.problems(), func(f api.Finding) bool {
		return f.Kind != string(finding.FailoverUnreviewed) && (f.Kind != string(finding.RowsUncompared) || !compares)
	})
	protected := func(name string) bool {
		return slices.Contains(group.Protections, api.Protection{Name: name, Has: true})
	}
	switch {
	case s.has(finding.RebuildRunning):
		return cloning
	case other || !protected("lossless"):
		return unwell
	case group.AckPending != nil:
		return unarmed
	case !protected("automatic failover"):
		return unwell
	case compares:
		return comparing
	case s.Healthy:
		return whole
	}
	return unwell
}

// overdue reports whether a person is called, given the time spent in each health since the trouble or the last call.
func overdue(spent map[health]time.Duration, patience time.Duration) bool {
	return spent[unwell] > patience || spent[unarmed] > armPatience || spent[cloning]+spent[comparing] > workPatience
}
