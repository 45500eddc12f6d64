package mysql

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// running counts a server's statements that begin with prefix.
func (s *mariadb) running(t *testing.T, prefix string) string {
	t.Helper()
	return s.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE '"+prefix+"%'")
}

// halfClosed reports whether a server was told of a client that has gone.
func (p *testProxy) halfClosed() bool {
	for _, s := range p.all() {
		s.ctl.mu.Lock()
		told := s.ctl.backend != nil && s.ctl.backend.HalfClosed
		s.ctl.mu.Unlock()
		if told {
			return true
		}
	}
	return false
}

// TestDeadClientsStatementIsAbandoned: the server drops what waits for a metadata lock, and the proxy repeats nothing.
func TestDeadClientsStatementIsAbandoned(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	offer, _ := offersTLS(t)
	p, encrypted := plainProxy(t, b), newProxy(t, b.addr, offer)
	encrypted.dir.setGroup(Group{Name: "main", Gate: encrypted.gate, TLS: &tls.Config{RootCAs: serverCA}})
	b.exec(t, "CREATE OR REPLACE TABLE shop.deserted (id INT, note TEXT)")
	locker := raw(t, b.addr, rawCaps)
	locker.must("LOCK TABLES deserted WRITE")

	writer, _ := logInWith(t, p.addr)
	writer.send(packet.ComQuery, []byte("ALTER TABLE shop.deserted DROP note")...)
	reader, _ := logInWith(t, p.addr)
	reader.send(packet.ComQuery, []byte("SELECT * FROM shop.deserted")...)
	secure, _ := logInWith(t, encrypted.addr, func(p *backend.Login) { p.User, p.TLS = testUser, &tls.Config{} })
	secure.send(packet.ComQuery, []byte("ALTER TABLE shop.deserted ADD more INT")...)
	eventually(t, "all wait", func() bool { return b.running(t, "ALTER") == "2" && b.running(t, "SELECT * FROM shop.des") == "1" })
	for _, c := range []*rawClient{writer, reader, secure} {
		c.l.Net.Close()
	}
	eventually(t, "the sessions end", func() bool { return p.Stats().Connections+encrypted.Stats().Connections == 0 })
	// The server answers before it clears a statement from its list.
	eventually(t, "nothing waits", func() bool { return b.running(t, "ALTER") == "0" && b.running(t, "SELECT * FROM shop.des") == "0" })
	if n := p.Stats().Retries; n != 0 {
		t.Errorf("%d retries", n)
	}
	locker.must("UNLOCK TABLES")
	if n := locker.must("SELECT id, note, deserted.* FROM deserted").columns; n != 4 {
		t.Errorf("the table has %d columns", n-2)
	}
}

// TestDeadClientsWriteKeepsItsTicket: a server finishes a write that waits for a row, so a drain must wait for it.
func TestDeadClientsWriteKeepsItsTicket(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := newProxy(t, b.addr)
	b.exec(t, "CREATE OR REPLACE TABLE shop.deserted (id INT PRIMARY KEY, n INT); INSERT INTO shop.deserted VALUES (1, 0)")
	locker := raw(t, b.addr, rawCaps)
	locker.must("BEGIN")
	locker.must("SELECT * FROM deserted FOR UPDATE")
	c := raw(t, p.addr, rawCaps)
	c.send(packet.ComQuery, []byte("UPDATE deserted SET n=n+1")...)
	eventually(t, "the write waits", func() bool { return b.running(t, "UPDATE deserted") == "1" })
	link.CloseWrite(c.l.Net) // such a client still gets its answer from a server
	eventually(t, "the server is told", p.halfClosed)
	if n := p.gate.InFlight(); n != 1 {
		t.Errorf("%d tickets while the write runs", n)
	}
	locker.must("COMMIT")
	if r := c.result(); r.err != nil || r.ok.Affected != 1 {
		t.Errorf("the write ended with %+v", r)
	}
	eventually(t, "the ticket is back", func() bool { return p.gate.InFlight() == 0 })
}

// TestDeadClientsPipelineRuns: a server takes a client for alive while it has commands to read.
func TestDeadClientsPipelineRuns(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := newProxy(t, b.addr)
	c := raw(t, p.addr, rawCaps)
	if err := c.l.Write(packet.AppendQuery(packet.AppendQuery(nil, c.caps, "DO SLEEP(0.1)"), c.caps, "DO 2")); err != nil {
		t.Fatal(err)
	}
	first := b.scalar(t, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='CONNECTIONS'")
	link.CloseWrite(c.l.Net)
	for range 2 {
		if r := c.result(); r.err != nil {
			t.Error(r.err)
		}
	}
	if last := b.scalar(t, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='CONNECTIONS'"); last != first {
		t.Error("the second command ran on another connection")
	}
}

// TestDeadClientsUnsentWriteIsDropped: a write that waits for a server does not run after its client has gone.
func TestDeadClientsUnsentWriteIsDropped(t *testing.T) {
	full := (&fakeServer{refuse: func(int) *packet.Error { return &packet.Error{Code: packet.CodeConCount} }}).start(t)
	p := newProxy(t, full.addr, func(cfg *Config) { cfg.BackendWait = time.Hour })
	c := raw(t, p.addr, rawCaps)
	c.send(packet.ComQuery, []byte("DELETE FROM t")...)
	c.l.Net.Close()
	eventually(t, "the session ends", func() bool { return p.Stats().Connections == 0 })
}
