package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestAnAdoptionHidesNoFault(t *testing.T) {
	a := adoption{group: "g", primary: "a", since: time.Unix(1e9, 0), unguarded: true, empty: []string{"c"}}
	for _, c := range []struct {
		kind           finding.Kind
		group, subject string
		want           bool
	}{
		{finding.AgentMissing, "g", "a", true}, {finding.AgentMissing, "g", "b", false},
		{finding.ReplicationBroken, "g", "c", true}, {finding.ReplicationBroken, "g", "b", false},
		{finding.FailoverObstacle, "g", "g", true}, {finding.FailoverObstacle, "other", "other", false},
		{finding.PrimaryDown, "g", "g", false}, {finding.FewKeepers, "", finding.Cluster, false},
	} {
		f := api.Finding{Kind: string(c.kind), Group: c.group, Subject: c.subject}
		if _, shown := incident.Weigh(f, a.situation(f)); shown == c.want {
			t.Errorf("%+v", c)
		}
	}
	if early, late := a.finding(a.since), a.finding(a.since.Add(adoptionPatience)); early.Severity != api.SeverityNote || late.Severity != api.SeverityWarning {
		t.Errorf("at first %s, and later %s", early.Severity, late.Severity)
	}
}
