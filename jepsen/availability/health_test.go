package main

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestHealth(t *testing.T) {
	armed := []api.Protection{{Name: "lossless", Has: true}, {Name: "automatic failover", Has: true}}
	unreviewed := api.Group{Protections: armed[:1], AckPending: &api.PendingAck{}}
	for i, tt := range []struct {
		group api.Group
		found finding.Kind
		want  health
	}{
		{api.Group{Protections: armed}, finding.CrashUncompared, whole},
		{api.Group{Protections: armed[:1]}, finding.CrashUncompared, unwell},
		{api.Group{Protections: armed[1:]}, finding.CrashUncompared, unwell},
		{api.Group{Protections: armed}, finding.RebuildRunning, cloning},
		{api.Group{Protections: armed}, finding.RowsUncompared, unwell},
		{api.Group{Protections: armed, Verify: &api.VerifySummary{Running: true}}, finding.RowsUncompared, comparing},
		{unreviewed, finding.FailoverUnreviewed, unarmed},
		{unreviewed, finding.ProxyDown, unwell},
	} {
		s := status{Groups: []api.Group{tt.group}, Findings: []api.Finding{tt.found.About("db1", "a test")}}
		s.Healthy = len(s.problems()) == 0
		if got := s.health(); got != tt.want {
			t.Errorf("case %d: health %d, want %d", i, got, tt.want)
		}
	}
	if (status{Healthy: true}).health() != unwell {
		t.Error("a status without the group counts as well")
	}
}

func TestOverdue(t *testing.T) {
	for h, limit := range map[health]time.Duration{unwell: time.Minute, unarmed: armPatience, cloning: workPatience, comparing: workPatience} {
		if overdue(map[health]time.Duration{h: limit}, time.Minute) || !overdue(map[health]time.Duration{h: limit + 1}, time.Minute) {
			t.Errorf("in health %d, no person is called after exactly %v", h, limit)
		}
	}
}
