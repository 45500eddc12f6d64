package health

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/finding"
)

// The accounts are checked every minute, because a server may have thousands. An alarm is checked with each rehearsal,
// and so is a server whose rehearsals are more frequent than by default.
const bypassEvery = time.Minute

// maxBypass is how many accounts an alarm names.
const maxBypass = 5

// checkBypass raises an alarm for accounts that bypass read_only, even outside a switch (R26). A fence does not stop
// them, and their writes make an old primary diverge.
func (s *Server) checkBypass(ctx context.Context) {
	now, pause := s.cfg.Now(), bypassEvery
	if every := cmp.Or(s.cfg.RehearseEvery, pause); every < drill.DefaultEvery || s.alarms.warning(finding.ReadOnlyBypassed) != "" {
		pause = min(pause, every)
	}
	if !s.bypassAt.IsZero() && now.Sub(s.bypassAt) < pause {
		return
	}
	s.bypassAt = now
	bounded, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	accounts, err := s.db.Bypass(bounded) // R26
	switch {
	case err != nil && ctx.Err() == nil:
		s.log.Warn("cannot see which accounts read_only does not stop", "error", err)
	case err != nil:
	case len(accounts) == 0:
		s.alarms.SetWarning(finding.ReadOnlyBypassed, "")
	default:
		names := strings.Join(accounts[:min(len(accounts), maxBypass)], ", ")
		if len(accounts) > maxBypass {
			names += ", …"
		}
		s.alarms.SetWarning(finding.ReadOnlyBypassed, "read_only does not stop "+names+": revoke READ_ONLY ADMIN (and SUPER) from them, or name them with --admin-users "+
			"(admin-users in each host's zeroagent.yaml; then restart the agent); until then preflight refuses switches")
	}
}
