package agent

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// processless is a server whose process cannot be found.
type processless struct {
	*database
	cause syscall.Errno
}

func (p processless) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{}, fmt.Errorf("%w: %w", mysql.ErrNoProcess, p.cause)
}

func TestDyingServerRaisesNoKillAlarm(t *testing.T) {
	for _, cause := range []syscall.Errno{syscall.ENOENT, syscall.ESRCH, syscall.ECONNREFUSED} {
		r := newLeased(t, fenced())
		r.Agent.db = processless{r.db, cause}
		for _, answers := range []bool{true, false, true} {
			r.attach(t.Context(), fenced(), answers)
			r.alarmed("")
		}
		r.attach(t.Context(), fenced(), true)
		r.alarmed("cannot kill")
	}
}
