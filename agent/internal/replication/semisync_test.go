package replication

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestStuckCommitsAreAnAlarm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newScene(mysql.State{})
		semiSync := SemiSync{Env: s.env()}
		semiSync.checkStuck(health.Status{Unacknowledged: 2 * time.Second})
		if text := s.warnings[finding.CommitsWait]; text != "commits wait for an acknowledgement: no replica that acknowledges is connected" {
			t.Errorf("alarm %q", text)
		}
		for _, now := range []health.Status{{}, {Unacknowledged: 2 * time.Second, Dead: true}} {
			semiSync.checkStuck(now)
			if s.warnings[finding.CommitsWait] != "" {
				t.Errorf("alarm %q for a server that is dead: %v", s.warnings[finding.CommitsWait], now.Dead)
			}
		}
	})
}
