package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// dumpLook is the shortest pause between two looks at the dump threads.
	dumpLook = 500 * time.Millisecond
	// quietDumpLook is the pause while commits pass and no replica comes or goes. A look lists all of the server's threads.
	quietDumpLook = 5 * time.Second
)

// watchDumpThreads ends replaced dump threads. They count as acknowledging, and on MariaDB the new connection waits for them.
func (a *Agent) watchDumpThreads(db *database.Server) {
	a.loops = append(a.loops, func(ctx context.Context) {
		var before mysql.State
		var looked time.Time
		for wait.Tick(ctx, dumpLook) {
			s := a.server.Status().State
			stands := s.SemiSync.WaitSessions > 0 && s.GTIDBinlogPos == before.GTIDBinlogPos
			changed := s.SemiSync.Clients != before.SemiSync.Clients || s.ReplicaLogins != before.ReplicaLogins
			overdue := s.SemiSync.Clients > 0 && time.Since(looked) >= quietDumpLook
			due := stands || changed || overdue
			before = s
			if !due || !s.Reachable {
				continue
			}
			looked = time.Now()
			switch killed, err := db.Shared().EndReplacedDumps(ctx); {
			case err != nil:
				a.log.Debug("cannot look for replaced dump threads", "error", err)
			case killed > 0:
				a.log.Info("killed the former dump threads of replicas that have connected again", "threads", killed)
			}
		}
	})
}
