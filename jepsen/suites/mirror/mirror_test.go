package mirror

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// playTime bounds all runs of all clients together.
const playTime = 12 * time.Minute

// TestMirror: every client gets through the proxy what the server itself gives it. -short plays the clients of Go, Node.js, PHP and Python.
func TestMirror(t *testing.T) {
	var names []string
	if testing.Short() {
		names = slices.Concat([]string{"go-sql-driver"}, pooledClients, fixedClients)
	}
	mirrorAll(t, testkit.DefaultFlavor(), names)
}

// TestMySQLMirror has few clients. With ZERO_FLAVOR=mysql, TestMirror has all.
func TestMySQLMirror(t *testing.T) {
	fleet.Variant(t, "TestMirror")
	mirrorAll(t, testkit.FlavorMySQL, []string{"mysql", "mysql2"})
}

// mirrorAll plays with the named clients, or with all.
func mirrorAll(t *testing.T, flavor string, names []string) {
	fleet.Reserve(t, fleet.Core)
	ctx, cancel := context.WithTimeout(t.Context(), playTime)
	defer cancel()
	list := playing(t, flavor, names)
	s := newScene(t, ctx, flavor, 0)
	t.Run("checks", func(t *testing.T) {
		for _, c := range list {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				s.mirror(t, ctx, c)
			})
		}
	})
	t.Run("switches", func(t *testing.T) { s.switches(t, ctx, list) })
	if flavor == testkit.FlavorMariaDB {
		few := slices.DeleteFunc(slices.Clone(list), func(c client) bool { return !slices.Contains(fixedClients, c.name) })
		t.Run("settings", func(t *testing.T) { s.underSettings(t, ctx, fixedSeed, few) })
	}
	t.Run("pool", func(t *testing.T) { s.pooled(t, ctx, list) })
}

// mirror runs the client's checks both ways, each on a fresh database.
func (s *scene) mirror(t *testing.T, ctx context.Context, c client) {
	t.Helper()
	s.mirrorWhen(t, ctx, c, func() error { return nil })
}

// mirrorWhen is mirror, and calls ready between the making of a database and the run on it.
func (s *scene) mirrorWhen(t *testing.T, ctx context.Context, c client, ready func() error) {
	t.Helper()
	begin := time.Now()
	var answers [2]map[string]any
	for i, w := range []way{s.direct(), s.proxied()} {
		err := s.fresh(ctx, c, s.Servers[0])
		if err == nil {
			err = ready()
		}
		if err == nil {
			answers[i], err = s.play(ctx, c, w, "checks")
		}
		if err != nil {
			t.Error(err)
		}
		if errors.Is(err, context.DeadlineExceeded) {
			return
		}
	}
	if s.usualMode != "" {
		excuseRefusals(t, answers[0], answers[1])
		dropReports([]any{answers[0], answers[1]})
	}
	for _, line := range compare(c.name, answers[0], answers[1], knownOn(s.Servers[0].Flavor())) {
		t.Error(line)
	}
	t.Logf("%d checks in %v", len(answers[0]), time.Since(begin).Round(100*time.Millisecond))
}
