package rebuilds

import "testing"

// With --clone-beside, no interruption of the copy costs a MySQL server its data.
func TestMySQLCloneBeside(t *testing.T) {
	onlyLong(t)
	s, primary, donor, h := newMySQLGroup(t, "--clone-beside", "--clone-rate", "8MiB")
	s.lengthenClones(primary)
	for _, c := range []struct {
		name, outcome string
		interrupt     func()
	}{
		{"a cancel", "cancelled", func() { s.must(s.accepted(func() error { return s.zeroctl("clone", "cancel", h.db.Addr()) })) }},
		{"the agent is killed", "failed", func() { s.must(h.agent.Kill()); s.must(h.agent.Start(s.Context())) }},
		{"a switch", "failed", func() { s.switchTo(donor); primary, donor = donor, primary }},
	} {
		s.run(c.name, func() {
			h.start(donor)
			h.until(copying)
			c.interrupt()
			h.ends(c.outcome)
			s.sh("test ! -e db3/data.zero-clone")
			s.settled(primary)
			primary.sql("INSERT INTO app.t (v) VALUES (UUID())")
			s.sameRows(primary, h)
		})
	}
	s.run("a new UUID", func() {
		s.fails(s.zeroctl("repair", "uuid", primary.db.Addr()), "primary")
		before := h.value("SELECT @@server_uuid")
		s.must(s.zeroctl("repair", "uuid", h.db.Addr()))
		h.shows("SELECT @@server_uuid = '"+before+"'", "0")
		s.settled(primary)
	})
	s.run("a repair by hand", func() {
		s.sh("touch db3/data/zero-clone-incomplete")
		s.must(s.zeroctl("group", "maintenance", "orders", "on", "--reason", "no automatic clone"))
		h.sql("STOP REPLICA IO_THREAD")
		s.statusSays("zeroctl repair rebuilt")
		s.must(s.zeroctl("repair", "rebuilt", h.db.Addr()))
		s.must(s.zeroctl("group", "maintenance", "orders", "off"))
		s.settled(primary)
		s.fails(s.zeroctl("repair", "replication-tls", primary.db.Addr()), "turn those off first")
	})
}
