package agent

import "github.com/zerokeeper/zero/transport/api"

// ReportArchive has each heartbeat carry the state of the backup storage. report must not block, or call the agent.
func (a *Agent) ReportArchive(report func() api.Archive) { a.archive.Store(&report) }
