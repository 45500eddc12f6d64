package agent

import "github.com/zerokeeper/zero/transport/finding"

// WarnOfSnapshots shows in the keepers' status why their snapshots do not reach the backup storage. An empty text clears that.
func (a *Agent) WarnOfSnapshots(text string) { a.alarms.SetWarning(finding.SnapshotOverdue, text) }
