package mysql

import (
	"bytes"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// extendedClient logs in as MariaDB's connectors do: with the capabilities that only MariaDB has.
func extendedClient(t *testing.T, p *testProxy) *rawClient {
	t.Helper()
	nc, res, err := Dialer{}.dial(t.Context(), p.addr, backend.Login{User: testUser, Password: testPassword,
		Caps: rawCaps, Extended: login.ExtendedCaps, Database: "shop", Collation: 45, MaxPacket: 1 << 24})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	return &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps, id: res.ThreadID}
}

func asMariaDB(cfg *Config) {
	cfg.Greeting = func() ServerGreeting {
		return ServerGreeting{Version: "5.5.5-10.11.14-MariaDB", Collation: 45, Extended: 0xff}
	}
}

// TestMetadata: clients are told that a column is JSON, as the server tells them.
func TestMetadata(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE OR REPLACE TABLE shop.documents (j JSON)")
	p := newProxy(t, a.addr, asMariaDB)
	c := extendedClient(t, p)
	c.send(packet.ComQuery, []byte("SELECT j FROM documents")...)
	if n := c.packet(); n[0] != 1 {
		t.Fatalf("columns: % x", n)
	}
	if column := c.packet(); !bytes.Contains(column, []byte("json")) {
		t.Errorf("the column's definition does not say json: %q", column)
	}
	if _, _, e := c.fetched(); e != nil {
		t.Fatal(e)
	}
	c.must("SET @doc := JSON_OBJECT('a', 1)") // read back with that metadata
	if got := c.value("SELECT JSON_VALUE(@doc, '$.a')"); got != "1" {
		t.Errorf("@doc has %q", got)
	}
}

// TestBulk: many rows go in with one command, also after a move, when the client leaves out the types that the former
// server knew.
func TestBulk(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "SET sql_log_bin=0; CREATE OR REPLACE TABLE shop.many (n INT); SET sql_log_bin=1")
	}
	p := newProxy(t, a.addr, asMariaDB)
	c := extendedClient(t, p)
	id, _, _ := c.prepare("INSERT INTO many VALUES (?)")
	rows := []byte{0, 7, 0, 0, 0, 0, 8, 0, 0, 0, 1} // each value behind an indicator: 7, 8, NULL
	bulk := func(types ...byte) rawResult {
		flags := byte(0)
		if types != nil {
			flags = 128
		}
		c.send(packet.ComStmtBulkExecute, append(append(append(u32(id), flags, 0), types...), rows...)...)
		return c.result()
	}
	if r := bulk(3, 0); r.err != nil {
		t.Fatal(r.err)
	}
	p.moveTo(t, b.addr)
	if r := bulk(); r.err != nil {
		t.Fatal(r.err)
	}
	for name, s := range map[string]*mariadb{"the first server": a, "the second": b} {
		if got := s.scalar(t, "SELECT CONCAT(COUNT(*), ' ', SUM(n)) FROM shop.many"); got != "3 15" {
			t.Errorf("%s has %s", name, got)
		}
	}
	plain := raw(t, p.addr, rawCaps) // who did not agree on it gets what a server says
	plain.send(packet.ComStmtBulkExecute, 1, 0, 0, 0, 0, 0)
	if plain.result().err == nil {
		t.Error("a client without the capability may send bulks")
	}
}

// TestVariablesAreReadUnseen: the proxy reads back what only the server knows, and the client does not see it.
func TestVariablesAreReadUnseen(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE OR REPLACE TABLE shop.numbers AS SELECT seq id FROM shop.seq_1_to_5")
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, rawCaps)
	c.must("SET @n := 10 + CONNECTION_ID() * 0")
	c.must("SELECT SQL_CALC_FOUND_ROWS id, @n := @n + 1 FROM numbers LIMIT 2")
	if got := c.value("SELECT FOUND_ROWS()"); got != "5" {
		t.Errorf("FOUND_ROWS() is %s, want 5", got)
	}
	c.must("UPDATE numbers SET id = id + (@n := @n + 1) * 0 + 10 WHERE id < 4")
	if got := c.value("SELECT ROW_COUNT()"); got != "3" {
		t.Errorf("ROW_COUNT() is %s, want 3", got)
	}
	p.moveTo(t, b.addr)
	if got := c.value("SELECT @n"); got != "15" {
		t.Errorf("after the move @n is %s, want 15", got)
	}
}
