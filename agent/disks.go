package agent

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// ReportDisks has each heartbeat carry the server's volumes. report must not block, or call the agent. Call it before Run.
func ReportDisks(a *Agent, report func() *api.Disks) { a.disks = report }

// MayPurgeForSpace reports whether the keepers' last grant allows a purge of binary logs before their time.
// A server whose GTIDs name other transactions than the group's keeps its logs, because no position shows who has those.
func MayPurgeForSpace(a *Agent) bool {
	return a.locator.Place().Grant.PurgeForSpace && a.follower.Ambiguous() == nil
}

// ServerProcess returns the process id of the server, or 0, and whether the server answers.
func ServerProcess(a *Agent) (pid int, answers bool) {
	now := a.server.Status()
	return now.PID, now.State.Reachable
}

// hungDiskWarning is how long a write must hang before status reports it.
const hungDiskWarning = 5 * time.Second

func (a *Agent) warnOfHungDisk() {
	text := ""
	if a.lease.DiskHung() >= hungDiskWarning {
		text = "a write to its agent's data directory hangs, so a switchover would be refused"
	}
	a.alarms.SetWarning(finding.AgentDisk, text)
}
