package fleet

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// diskPatience is how long a replica's server must stand still before its disk counts as the cause.
const diskPatience = 5 * time.Second

// DiskFault says how a full or unwritable disk keeps a replica from its part in a failover, or returns "".
// Such a replica cannot confirm that it has stopped receiving (R19), although its agent sends heartbeats.
func (b AgentBeat) DiskFault() string {
	switch {
	case !b.Fresh():
		return ""
	case b.found(finding.AgentDisk):
		return "its agent cannot write to its disk"
	case b.StalledMS >= diskPatience.Milliseconds():
		return "its commits wait for its disk"
	case b.found(finding.ServerDisk) && b.Unmoved >= diskPatience && (b.HeardMS < 0 || b.HeardMS >= diskPatience.Milliseconds()):
		return "its disk is full or not writable, and it receives nothing" // the finding alone may mean nearly full
	}
	return ""
}

// found reports whether the agent's last rehearsal has a finding of that kind.
func (b AgentBeat) found(kind finding.Kind) bool {
	return b.Rehearsal != nil && slices.ContainsFunc(b.Rehearsal.Findings, func(f api.Finding) bool { return finding.Kind(f.Kind) == kind })
}

// PurgesForSpaceEdition is the edition from which agents purge binary logs when their volume is short of space.
const PurgesForSpaceEdition = 2
