package health

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// processless is a server whose process cannot be found.
type processless struct {
	Database
	cause syscall.Errno
}

func (p processless) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{}, fmt.Errorf("%w: %w", mysql.ErrNoProcess, p.cause)
}

func TestDyingServerRaisesNoKillAlarm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, cause := range []syscall.Errno{syscall.ENOENT, syscall.ESRCH, syscall.ECONNREFUSED} {
			alarms := NewAlarms(own, hclog.NewNullLogger())
			s := New(Config{Database: processless{cause: cause}, Alarms: alarms})
			s.state.DataDir = "/data"
			for _, answers := range []bool{true, false, true} {
				s.attach(t.Context(), s.state, answers)
				wantAlarm(t, alarms, "")
			}
			s.attach(t.Context(), s.state, true)
			wantAlarm(t, alarms, "cannot kill")
		}
	})
}
