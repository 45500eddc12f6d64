package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// TestUnacked: commits that wait are stuck only if none is acknowledged meanwhile.
func TestUnacked(t *testing.T) {
	var u unacked
	now := time.Now()
	at := func(ago time.Duration, waiting, acknowledged uint64) {
		u.look(mysql.SemiSync{SourceActive: true, WaitSessions: waiting, Acknowledged: acknowledged}, now.Add(-ago))
	}
	at(5*time.Second, 3, 10)
	at(3*time.Second, 3, 11) // under load some always wait
	if w := u.waited(); w < 3*time.Second || w > 5*time.Second {
		t.Errorf("waited %v", w)
	}
	at(time.Second, 0, 11)
	if w := u.waited(); w != 0 {
		t.Errorf("none waits, for %v", w)
	}
	at(0, 1, 11)
	u.look(mysql.SemiSync{WaitSessions: 1, Acknowledged: 11}, now)
	if w := u.waited(); w != 0 {
		t.Errorf("semi-sync is off, and they wait for %v", w)
	}
}
