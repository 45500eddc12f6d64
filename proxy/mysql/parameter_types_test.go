package mysql

import "testing"

// TestMySQLParameterTypeAfterAMove: a move forgets the type of an earlier execution, as the server does at FLUSH TABLES.
func TestMySQLParameterTypeAfterAMove(t *testing.T) {
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.guests (name VARCHAR(9)); INSERT shop.guests VALUES ('ann'),('bob')")
	t.Cleanup(func() { a.exec(t, "DROP TABLE shop.guests") })
	p := newProxy(t, a.addr, unhurried)
	p.pooled(PoolLimits{Max: 1})
	after := func(address string, event func()) string {
		const execute = "execute SELECT name FROM guests WHERE name=? <- "
		c := newSequenceClient(t, address, poolCaps)
		c.do(execute + "12")
		c.do("DO 1") // a session with warnings would keep its connection for a while
		event()
		return c.do(execute + "bob")
	}
	kept := after(a.addr, func() {})
	flushed := after(a.addr, func() { a.exec(t, "FLUSH TABLES shop.guests") })
	moved := after(p.addr, func() { raw(t, p.addr, poolCaps).must("DO 1") })
	if moved != flushed || kept == flushed {
		t.Errorf("only the first answer must differ:\nundisturbed: %s\nafter FLUSH TABLES: %s\nafter a move: %s", kept, flushed, moved)
	}
}
