package mysql

import (
	"testing"
)

func TestMySQLKeptConnections(t *testing.T) { TestKeptConnections(t) }

// TestKeptConnections: an idle session needs nothing of the connection that it keeps.
func TestKeptConnections(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE TABLE shop.paid (id INT AUTO_INCREMENT PRIMARY KEY, n INT)")
	relay := newFaultyLink(t, a.addr)
	p := newProxy(t, relay.addr, unhurried).pooled(PoolLimits{Max: 8})
	var clients [5]*rawClient
	for i := range clients {
		clients[i] = raw(t, p.addr, poolCaps)
		clients[i].must("BEGIN") // so that each gets a connection of its own
	}
	for _, c := range clients {
		c.play([]string{"COMMIT", pay, "SET @v=CONCAT('a','b')"}, nil)
	}
	patiently(t, "all sessions are idle", func() bool { return p.Pools()[0].Idle == len(clients) })
	whole := func(c *rawClient, when string) {
		if got := c.value("SELECT CONCAT(@v,LAST_INSERT_ID()>0)"); got != "ab1" {
			t.Errorf("%s: the session has %s", when, got)
		}
	}
	if n := p.Stats().Backends; int(n) != len(clients) {
		t.Errorf("%d sessions keep their connection", n)
	}
	relay.play(linkFault{kind: dropCommand}) // the connection looks open until it is used
	clients[0].must(pay)
	whole(clients[0], "after a write on a dead connection")
	relay.play(linkFault{kind: dropCommand})
	whole(clients[4], "after a read on a dead connection")
	if st := p.Pools()[0]; relay.play() != 0 || st.Reused == 0 {
		t.Errorf("a fault has not happened, or no kept connection went to those who needed one: %+v", st)
	}
	p.moveTo(t, b.addr)
	patiently(t, "the old primary's connections are closed", func() bool { return p.Pools()[0].Open == 0 })
	for _, c := range clients {
		whole(c, "after a switch")
	}
}
