package guard

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// TestGuardSparesUnsupportedServer: another server took the place of the one that the lease was for.
func TestGuardSparesUnsupportedServer(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.server.mu.Lock()
		s.server.refuses = mysql.ErrUnsupported
		s.server.mu.Unlock()
		s.renew()
		s.agentDies()
		time.Sleep(2 * times.Lease) // of the fake clock
		if s.server.Dead(t.Context(), "") || !s.hasEnded() {
			t.Errorf("the guard did %q; ended: %v", s.server.did, s.hasEnded())
		}
	})
}
