package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// incidentOf makes the first finding the cause of the others.
func incidentOf(list ...api.Finding) []api.Finding {
	for i := range list {
		list[i].Incident, list[i].Consequence = "host/a", i > 0
	}
	return list
}

func TestStatusFoldsConsequences(t *testing.T) {
	r := finds(1, incidentOf(finding.ProxyDown.About("a", "it is lost"), finding.FailoverObstacle.About("g0", "no votes"),
		finding.FailoverUnreviewed.About("g0", "blocked").Advise("Review.").With(finding.Zeroctl("switch", "ack", "g0-1")))...)
	r.wantStatus(t, ExitUnhealthy, []string{"CRITICAL  1 thing needs a look", `critical proxy-down (runbook.md#proxy-down)
! it is lost
  Start the proxy, or read its log.
  + critical failover-obstacle: no votes
  + warning failover-unreviewed: blocked
    Review.
      zeroctl switch ack g0-1
`}, "--allow-announced")
	r.wantStatus(t, ExitUnhealthy, []string{"no votes\n    Remove the named cause."}, "--all")
}

func TestStatusDuringAnnouncedWork(t *testing.T) {
	note := finding.AnnouncedWork.About("a", "it reboots")
	note.Deadline = time.Unix(1_800_000_000, 0)
	r := finds(1, incidentOf(note, finding.Announced(finding.ServerDown.About("a:1", "down"), note.Deadline))...)
	r.wantStatus(t, ExitUnhealthy, []string{"ANNOUNCED", "- it reboots", "+ expected meanwhile: server-down\n"})
	r.wantStatus(t, 0, []string{`"healthy": false`, `"verdict": "announced"`, `"unannounced": "critical"`}, "--allow-announced", "-o", "json")
}

func TestStatusOmitsARemovedServer(t *testing.T) {
	r := finds(0)
	agents := []api.Agent{{ID: "removed", Address: "a:1", Status: api.StatusLost}, {ID: "waiting", Address: "b:1", Status: api.StatusUp}}
	r.fake.handlers[api.ClusterView] = say(api.ClusterViewAnswer{ClusterID: "5f3c", Leader: members[0], Members: members, Agents: agents})
	if out := r.wantStatus(t, 0, []string{"waiting"}); strings.Contains(out, "removed") {
		t.Error(out)
	}
}
