package mysql

import (
	"fmt"
	"strings"
	"testing"
)

// TestOpenTransactionIsNamed: a switch waits for a transaction that only reads, so whoever has it is named, by
// the id that KILL takes here.
func TestOpenTransactionIsNamed(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, rawCaps)
	c.must("START TRANSACTION WITH CONSISTENT SNAPSHOT")
	list := p.gate.Flights(5, 0)
	if len(list) != 1 || !strings.HasPrefix(list[0].Holder, fmt.Sprintf("connection %d of app from 127.0.0.1:", c.id)) {
		t.Fatalf("in flight: %+v", list)
	}
	killer := raw(t, p.addr, rawCaps)
	killer.must(fmt.Sprintf("KILL %d", c.id))
	eventually(t, "nothing is in flight", func() bool { return len(p.gate.Flights(5, 0)) == 0 })
}
