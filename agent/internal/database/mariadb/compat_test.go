package mariadb

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestUnfence(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := a.server(t)
	must[core.FenceResult](t)(s.Fence(t.Context(), patientFence))
	if err := s.Unfence(t.Context(), free{}); err != nil {
		t.Fatal(err)
	}
	run(t, a.login(t, "app"), "INSERT INTO t(v) VALUES (1)")

	s = b.server(t)
	if err := s.Unfence(t.Context(), free{}); !errors.Is(err, core.ErrStillReplica) {
		t.Errorf("running replica: %v", err)
	}
	b.exec(t, "STOP SLAVE")
	if err := s.Unfence(t.Context(), free{}); !errors.Is(err, core.ErrStillReplica) {
		t.Errorf("stopped replica: %v", err)
	}
	if b.value(t, "SELECT @@global.read_only") != "1" {
		t.Error("the replica is writable")
	}
}
