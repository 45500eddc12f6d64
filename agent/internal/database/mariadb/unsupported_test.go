package mariadb

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestUnsupportedServerGetsNoStatement: no operation changes or kills a server that names another version, even as the
// first operation of a process.
func TestUnsupportedServerGetsNoStatement(t *testing.T) {
	t.Parallel()
	a, _, c := servers(t)
	c.startedWith(t, "--version=8.0.32", "--read-only=0", "--max-connect-errors=100")
	const changes = `SELECT CONCAT_WS(' ', @@read_only, @@max_connect_errors, SUM(VARIABLE_VALUE)) FROM information_schema.GLOBAL_STATUS
WHERE VARIABLE_NAME RLIKE '^Com_(kill|flush|stop|start|change|reset|purge|alter)'`
	before, ctx := c.value(t, changes), t.Context()
	failure := func(_ any, err error) error { return err }
	for name, operation := range map[string]func(*Server) error{
		"SetReadOnly":    func(s *Server) error { return s.SetReadOnly(ctx) },
		"Fence":          func(s *Server) error { return failure(s.Fence(ctx, core.FenceOptions{})) },
		"Promote":        func(s *Server) error { return failure(s.Promote(ctx, free{})) },
		"Follow":         func(s *Server) error { return failure(s.Follow(ctx, a.source())) },
		"SemiSyncSource": func(s *Server) error { return s.SemiSyncSource(ctx, true) },
		"UnblockHosts":   func(s *Server) error { return failure(s.UnblockHosts(ctx)) },
		"ReopenLogs":     func(s *Server) error { return s.ReopenLogs(ctx) },
	} {
		if err := operation(c.server(t)); !errors.Is(err, core.ErrUnsupported) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if after := c.value(t, changes); after != before {
		t.Errorf("read_only, max_connect_errors and the count of changes were %s, and are %s", before, after)
	}

	// Zero's accounts cannot be made on MySQL, so the login may fail. The server then hangs.
	s := c.server(t, func(cfg *core.Config) { cfg.User = "nobody" })
	if _, err := s.State(ctx); !errors.Is(err, core.ErrUnsupported) {
		t.Errorf("State without an account: %v", err)
	}
	if err := c.proc.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Kill(ctx, c.dir); !errors.Is(err, core.ErrUnsupported) || core.Closed(c.proc.Exited()) {
		t.Errorf("Kill: %v", err)
	}
}
