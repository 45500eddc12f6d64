package health

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkStart checks a restarted server before any other action (R21). The server must start read-only, neither
// replicating nor acknowledging.
func (s *Server) checkStart(ctx context.Context, seen mysql.State) {
	var wrong []string
	_, release, free := s.cfg.RoleLock.Try(ctx)
	if !free {
		s.cfg.Lease.Suspect() // an order is already changing the server
		return
	}
	defer release()
	writable, replicates, acknowledges := "set read_only=1", ", which deletes its relay log: set skip_slave_start", "set rpl_semi_sync_slave_enabled=0"
	if seen.Flavor == mysql.MySQL {
		writable, replicates, acknowledges = "set super_read_only=ON", ", also if it is errant: set skip_replica_start", "set rpl_semi_sync_replica_enabled=0"
	}
	if !seen.ReadOnly {
		wrong = append(wrong, "it came up writable: "+writable)
	}
	if seen.Following {
		wrong = append(wrong, "it began to replicate from the group's source automatically"+replicates)
	}
	if !seen.Fenced() {
		s.cfg.Lease.Suspect()
		if err := s.db.SetReadOnly(ctx); err != nil {
			wrong = append(wrong, "it could not be made read-only: "+err.Error())
		} else {
			s.Acted(Fenced)
		}
	}
	if r := seen.Replication; r != nil && (r.ReceiverRuns() || r.Applying()) {
		wrong = append(wrong, "it began to replicate automatically"+replicates)
	}
	if seen.SemiSync.ReplicaEnabled {
		wrong = append(wrong, "it acknowledges before the record names it: "+acknowledges)
	}
	text := ""
	if len(wrong) > 0 {
		text = "my.cnf: when the server was started, " + strings.Join(wrong, "; ")
	}
	s.log.Info("the database server was restarted", "datasource", s.db.Address(), "read_only", seen.ReadOnly)
	s.alarms.SetWarning(finding.StartUnsafe, text)
}
