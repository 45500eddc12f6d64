package mysql

import (
	"errors"
	"testing"
)

func TestUnfence(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := a.server(t)
	must[FenceResult](t)(s.Fence(t.Context(), FenceOptions{}))
	if err := s.Unfence(t.Context(), free{}); err != nil {
		t.Fatal(err)
	}
	run(t, a.login(t, "app"), "INSERT INTO t(v) VALUES (1)")

	s = b.server(t)
	if err := s.Unfence(t.Context(), free{}); !errors.Is(err, ErrStillReplica) {
		t.Errorf("running replica: %v", err)
	}
	b.exec(t, "STOP SLAVE")
	if err := s.Unfence(t.Context(), free{}); !errors.Is(err, ErrStillReplica) {
		t.Errorf("stopped replica: %v", err)
	}
	if b.value(t, "SELECT @@global.read_only") != "1" {
		t.Error("the replica is writable")
	}
}
