package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestMySQLLocksOfRoutines(t *testing.T) { TestLocksOfRoutines(t) }

// TestLocksOfRoutines: a session never runs a statement after a switch in the belief that it has a routine's lock.
// A lock that a routine has released costs neither the switch nor the session.
func TestLocksOfRoutines(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE PROCEDURE shop.takes() DO GET_LOCK('job', 10); CREATE PROCEDURE shop.frees() DO RELEASE_LOCK('job'); CREATE PROCEDURE shop.idles() DO 1")
	for _, tt := range []struct {
		script  string
		holders int
		closed  string
	}{
		{script: "CALL takes()|CALL frees()"},
		{script: "DO GET_LOCK('job', 10)|CALL frees()"},
		{script: "CALL takes()", closed: "locks of GET_LOCK were released"},
		{script: "DO GET_LOCK('job', 10)|CALL idles()", holders: 1},
	} {
		t.Run(tt.script, func(t *testing.T) {
			p := newProxy(t, a.addr)
			c := raw(t, p.addr, rawCaps&^packet.CapNoSchema)
			for step := range strings.SplitSeq(tt.script, "|") {
				c.must(step)
			}
			p.askHeld(t)
			if n := p.gate.InFlight(); n != tt.holders {
				t.Fatalf("the switch waits for %d sessions, want %d", n, tt.holders)
			}
			if tt.holders > 0 {
				c.must("DO RELEASE_LOCK('job')")
			}
			p.moveTo(t, b.addr)
			sameOrClosed(t, c.query("DO 1"), rawResult{}, tt.closed)
		})
	}
}
