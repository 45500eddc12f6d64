package agent

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// processless is a server that /proc does not show.
type processless struct{ *database }

func (processless) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{}, fmt.Errorf("%w: %w", mysql.ErrNoProcess, syscall.ENOENT)
}

func TestDyingServerRaisesNoKillAlarm(t *testing.T) {
	r := newLeased(t, fenced())
	r.Agent.db = processless{r.db}
	for _, answers := range []bool{true, false, true} {
		r.attach(t.Context(), fenced(), answers)
		r.alarmed("")
	}
	r.attach(t.Context(), fenced(), true)
	r.alarmed("cannot kill")
}
