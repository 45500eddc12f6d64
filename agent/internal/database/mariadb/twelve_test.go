package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// as reaches the node through an imitation of a later release.
func (n *node) as(t *testing.T, later testkit.Imitation) *Server {
	return n.server(t, func(cfg *core.Config) { cfg.Address, cfg.Socket = later.Before(t, n.sock), "" })
}

func TestMariaDB12SwitchesOver(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"ON", "NO_LOCK", "NO_LOCK_NO_ADMIN"} {
		t.Run(word, func(t *testing.T) {
			a, b, _ := servers(t)
			ctx := t.Context()
			old, next := a.as(t, testkit.MariaDB12(word)), b.as(t, testkit.MariaDB12(word))
			readOnly := func(s *Server) bool { return must[core.State](t)(s.State(ctx)).ReadOnly }
			if readOnly(old) || !readOnly(next) {
				t.Fatal("the roles are misread before the switch")
			}
			must[core.FenceResult](t)(old.Fence(ctx, patientFence))
			succeed(t, old.SetReadOnly(ctx))
			_, err := next.Promote(ctx, free{})
			succeed(t, err)
			_, err = old.Follow(ctx, b.source())
			succeed(t, err)
			if !readOnly(old) || readOnly(next) {
				t.Fatal("the roles are misread after the switch")
			}
		})
	}
}

func TestMariaDB12BinaryLogInInnoDB(t *testing.T) {
	t.Parallel()
	n := loneServer(t)
	for engine, want := range map[string]int{"": 0, "innodb": 1} {
		ready := must[core.Readiness](t)(n.as(t, testkit.WithVariables(map[string]string{"binlog_storage_engine": engine})).Readiness(t.Context(), nil))
		if len(ready.Hazards) != want {
			t.Errorf("binlog_storage_engine=%q: %+v", engine, ready.Hazards)
		}
	}
}
