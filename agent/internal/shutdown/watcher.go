package shutdown

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/transport/wait"
)

// watchPause separates two attempts to watch the server.
const watchPause = 250 * time.Millisecond

// Watcher lets a failover begin while a MySQL primary still shuts down. MySQL keeps its replicas connected for 8 s, and
// then writes its buffer pool. A server that was fenced in its shutdown adds nothing to its binary log, and never opens
// again. It therefore counts as dead, and [ClosedLog] reads that log as usual. Without the fence the failover waits for
// the process to end.
type Watcher struct {
	Database interface {
		FenceAtShutdown(ctx context.Context, wanted func() bool) (begun bool, err error)
	}
	Server interface {
		Status() health.Status
		ShutDown(pid int)
	}
	Log hclog.Logger
}

// Run watches the server whenever it is the primary, until ctx ends.
func (l *Watcher) Run(ctx context.Context) {
	for wait.Tick(ctx, watchPause) {
		first := l.Server.Status()
		if !first.State.Reachable || !watched(first, first.PID) {
			continue
		}
		begun, err := l.Database.FenceAtShutdown(ctx, func() bool { return watched(l.Server.Status(), first.PID) })
		switch {
		case err == nil && begun:
			l.Server.ShutDown(first.PID)
		case err == nil || ctx.Err() != nil:
		case begun:
			l.Log.Warn("the primary is shutting down and cannot be fenced: a failover waits for the end of its process", "error", err)
		default:
			l.Log.Debug("a shutdown of the primary would be noticed only at its end", "error", err)
		}
	}
}

// watched reports whether the process is a MySQL primary whose commits wait for a replica. Without semi-sync the replicas
// may need the time of the shutdown to receive the rest.
func watched(now health.Status, pid int) bool {
	leads := now.OnMySQL() && now.Memory.Primary == now.Memory.Address && !now.Clone.Suspended
	leads = leads && now.Memory.Site.Writes() // super_read_only does not stop a standby's applier
	return leads && pid != 0 && now.PID == pid && !now.Dead && (!now.State.Reachable || now.State.SemiSync.SourceActive)
}
