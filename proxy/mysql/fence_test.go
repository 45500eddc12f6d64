package mysql

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestFencedPrimary: a write that a read-only primary refuses waits until it is writable again, or replaced. In the
// end the client is told.
func TestFencedPrimary(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "CREATE OR REPLACE TABLE shop.fenced (a VARCHAR(100))")
	}
	t.Cleanup(func() { a.exec(t, "SET GLOBAL read_only=0") })
	p := newProxy(t, a.addr)
	c, other := p.conn(t), raw(t, p.addr, rawCaps)
	insert, err := c.PrepareContext(t.Context(), "INSERT INTO fenced VALUES (?)")
	if err != nil {
		t.Fatal(err)
	}
	id, _, _ := other.prepare("INSERT INTO fenced VALUES (?)")
	for _, unfence := range []func(){
		func() { a.exec(t, "SET GLOBAL read_only=0") },
		func() { p.moveTo(t, b.addr) },
	} {
		a.exec(t, "SET GLOBAL read_only=1")
		retries := p.Stats().Retries
		done := make(chan error, 1)
		go func() { _, err := insert.ExecContext(context.Background(), "one"); done <- err }()
		other.send(packet.ComStmtSendLongData, append(u32(id), 0, 0, 'l', 'o', 'n', 'g')...)
		other.send(packet.ComStmtExecute, append(u32(id), 0, 1, 0, 0, 0, 0, 1, 0xfd, 0)...)
		eventually(t, "both were refused twice", func() bool { return p.Stats().Retries >= retries+4 })
		unfence()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if r := other.result(); r.err != nil {
			t.Fatal(r.err)
		}
	}
	for _, s := range []*mariadb{a, b} {
		if got := s.scalar(t, "SELECT GROUP_CONCAT(a ORDER BY a) FROM shop.fenced"); got != "long,one" {
			t.Errorf("%s", got)
		}
	}
	p = newProxy(t, a.addr, func(cfg *Config) { cfg.BackendWait = 100 * time.Millisecond })
	d := raw(t, p.addr, rawCaps)
	for _, query := range []string{"INSERT INTO fenced VALUES (2)", "CREATE TABLE fenced2 (a INT)", "BEGIN; INSERT INTO fenced VALUES (3)"} {
		var r rawResult
		for _, q := range strings.Split(query, "; ") {
			r = d.query(q)
		}
		if r.err == nil || r.err.Code != packet.CodeReadOnly || !strings.Contains(r.err.Message, "read-only") {
			t.Errorf("%s: %+v", query, r)
		}
	}
}

// TestFencedTransaction: a write inside of a transaction waits for its server to be writable again, and the transaction
// goes on. When it cannot, the client is told at once.
func TestFencedTransaction(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE OR REPLACE TABLE shop.fenced (a INT)")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL read_only=0") })
	p, one := newProxy(t, a.addr), []string{"BEGIN", "INSERT INTO fenced VALUES (1)"}
	for name, tt := range map[string]struct {
		begin  []string
		during func(c *rawClient)
		code   uint16 // of the waiting statement; 0: it is executed
		say    string // what the error says
		rows   string // in the end
	}{
		"writable again": {begin: one, rows: "1,2"},
		"autocommit=0":   {begin: []string{"SET autocommit=0"}, rows: "2"},
		"KILL QUERY": {begin: one, code: packet.CodeQueryInterrupted, rows: "1", during: func(c *rawClient) {
			raw(t, p.addr, rawCaps).must(fmt.Sprintf("KILL QUERY %d", c.id))
		}},
		"KILL QUERY at the server, between two tries": {begin: one, code: packet.CodeQueryInterrupted, rows: "1", during: func(c *rawClient) {
			p.session(c.id).ctl.kills.begin()(true)
		}},
		"a switch begins": {begin: one, code: packet.CodeReadOnly, say: "read-only", rows: "1", during: func(*rawClient) { p.gate.Hold() }},
		"severed":         {begin: one, code: packet.CodeConnectionKilled, say: "rolled back", during: func(*rawClient) { p.Sever("main") }},
	} {
		t.Run(name, func(t *testing.T) {
			a.exec(t, "TRUNCATE shop.fenced")
			c := raw(t, p.addr, rawCaps)
			for _, query := range tt.begin {
				c.must(query)
			}
			a.exec(t, "SET GLOBAL read_only=1")
			retries := p.Stats().Retries
			c.send(packet.ComQuery, []byte("INSERT INTO fenced VALUES (2)")...)
			eventually(t, "it was refused twice", func() bool { return p.Stats().Retries >= retries+2 })
			if tt.during != nil {
				tt.during(c)
			} else {
				a.exec(t, "SET GLOBAL read_only=0")
			}
			r := c.result()
			if tt.code == 0 && r.err != nil || tt.code != 0 && (r.err == nil || r.err.Code != tt.code || !strings.Contains(r.err.Message, tt.say)) {
				t.Errorf("the statement was told %v", r.err)
			}
			a.exec(t, "SET GLOBAL read_only=0")
			if tt.code != packet.CodeConnectionKilled {
				c.must("COMMIT")
			}
			eventually(t, "nothing is in flight", func() bool { return p.gate.InFlight() == 0 })
			p.moveTo(t, a.addr)
			if got := a.scalar(t, "SELECT IFNULL(GROUP_CONCAT(a ORDER BY a), '') FROM shop.fenced"); got != tt.rows {
				t.Errorf("the server has %q, want %q", got, tt.rows)
			}
		})
	}
}

// TestPrimaryIsKilled: of clients that retry nothing only what was in flight fails, until the next primary is there.
func TestPrimaryIsKilled(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "SET GLOBAL read_only=0; CREATE OR REPLACE TABLE shop.killed (a INT)")
	}
	relay := newCutter(t, a.addr)
	p := newProxy(t, relay.addr)
	idle, inTx, running := raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps)
	idle.must("INSERT INTO killed VALUES (1)")
	inTx.must("BEGIN")
	inTx.must("INSERT INTO killed VALUES (2)")
	id := running.value("SELECT CONNECTION_ID()")
	t.Cleanup(func() { _, _ = a.root.Exec("KILL " + id) }) // the server may not have noticed, and others wait to fence it
	running.send(packet.ComQuery, []byte("INSERT INTO killed SELECT SLEEP(5)")...)
	eventually(t, "the write runs", func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'INSERT INTO killed SELECT%'") == "1"
	})
	relay.kill()
	if r := running.result(); r.err == nil || r.err.Code != packet.CodeOutcomeUnknown {
		t.Errorf("the running write was told %+v", r)
	}
	eventually(t, "nothing is in flight", func() bool { return p.gate.InFlight() == 0 })
	idle.send(packet.ComQuery, []byte("INSERT INTO killed VALUES (3)")...)
	fresh := raw(t, p.addr, rawCaps)
	fresh.send(packet.ComQuery, []byte("INSERT INTO killed VALUES (4)")...)
	inTx.send(packet.ComQuery, []byte("COMMIT")...)
	if r := inTx.result(); r.err == nil || r.err.Code != packet.CodeConnectionKilled || !strings.Contains(r.err.Message, "rolled back") {
		t.Errorf("the transaction was told %+v", r)
	}
	p.moveTo(t, b.addr)
	for _, c := range []*rawClient{idle, fresh} {
		if r := c.result(); r.err != nil {
			t.Error(r.err)
		}
	}
	if got := b.scalar(t, "SELECT GROUP_CONCAT(a ORDER BY a) FROM shop.killed"); got != "3,4" {
		t.Errorf("the new primary has %s", got)
	}
}
