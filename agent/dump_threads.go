package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// dumpLook is the pause between two looks at the dump threads.
const dumpLook = 500 * time.Millisecond

// watchDumpThreads lets a replica's new connection in while commits wait for it.
func (a *Agent) watchDumpThreads(db *mysql.Server) {
	a.loops = append(a.loops, func(ctx context.Context) {
		var before string
		for wait.Sleep(ctx, dumpLook) {
			s := a.server.Status().State
			stands := s.SemiSync.WaitSessions > 0 && s.GTIDBinlogPos == before
			before = s.GTIDBinlogPos
			if !stands || !s.Reachable || s.Flavor == mysql.MySQL {
				continue
			}
			switch killed, err := mysql.EndReplacedDumps(ctx, db); {
			case err != nil:
				a.log.Debug("cannot look for replaced dump threads", "error", err)
			case killed > 0:
				a.log.Info("killed the dump threads that replicas' new connections waited for", "threads", killed)
			}
		}
	})
}
