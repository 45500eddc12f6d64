package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// groupSettings declares a value, overrides it, and restarts with a stack that no thread can get.
func (s *supervised) groupSettings(t *testing.T, ctx context.Context) {
	fleet.Variant(t, "the scene settings of the hosts suite")
	apply := []string{"containers", "apply", "--dir", s.secrets, "--servers", s.servers(), "--set", "max_connections=88", "--set", "time_zone=Asia/Tokyo"}
	s.ctl(t, ctx, apply...)
	s.ctl(t, ctx, "group", "set", "db", "max_connections=99", "thread_stack=900T")
	s.ctl(t, ctx, apply...)
	if _, err := s.Ctl(ctx, "group", "restart", "db"); err == nil || !strings.Contains(err.Error(), "last good settings") {
		t.Fatalf("the rolling restart must stop at its first server: %v", err)
	}
	s.ready(t, ctx)
	for _, p := range s.pods {
		var got string
		succeeds(t, s.root(t, p).QueryRowContext(ctx, "SELECT CONCAT_WS(' ', @@max_connections, @@time_zone)").Scan(&got))
		if want := "99 Asia/Tokyo"; got != want {
			t.Errorf("%s runs with %q, want %q", p.Name(), got, want)
		}
	}
	s.ctl(t, ctx, "group", "set", "db", "thread_stack=default")
}
