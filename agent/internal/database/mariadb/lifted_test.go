package mariadb

import (
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Each step is the work of another agent process.
func TestLiftedSettingsReturn(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "lifted.json")
	agent := func() *Server { return b.server(t, func(c *core.Config) { c.LiftedSettings = file }) }
	drain := func() {
		a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
		hasReceived(t, a, b)
		must[core.Received](t)(agent().Drain(ctx, patience))
	}
	const modeQuery = "SELECT @@global.slave_parallel_mode"
	mode := b.value(t, modeQuery)
	b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=3600; START SLAVE")
	for i, goOn := range []func(){func() { must[core.Following](t)(agent().Follow(ctx, a.source())) }, func() { succeed(t, agent().Resume(ctx)) }} {
		drain()
		succeed(t, agent().change(ctx, "a torn relay log", func(c *session) error { return c.applySerially(ctx) }))
		goOn()
		if r, now := replicationOf(t, agent()), b.value(t, modeQuery); r.SQLDelay != 3600 || now != mode || mode == "none" {
			t.Fatalf("round %d: the delay is %d, and the mode %s instead of %s", i, r.SQLDelay, now, mode)
		}
	}
	drain()
	promote(t, agent())
	eventually(t, "the primary owes no delay", func() bool { return agent().Lifts.Lifted() == core.Lifted{} })
}
