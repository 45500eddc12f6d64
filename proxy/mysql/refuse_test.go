package mysql

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestRefusedStatementThatOthersCountOn: a client sends a transaction, or a statement that sets up its session, and a
// write behind it at once. When the proxy refuses the first, the write must not be executed alone.
func TestRefusedStatementThatOthersCountOn(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE OR REPLACE TABLE shop.halves (a INT); CREATE OR REPLACE PROCEDURE shop.opens() START TRANSACTION")
	tests := []struct {
		name, before, first string
		held                bool // else it is refused for want of a primary only
		goesOn              bool
	}{
		{"BEGIN", "", "BEGIN", true, false},
		{"START TRANSACTION", "", "/* app */ START TRANSACTION READ WRITE", true, false},
		{"several statements", "", "BEGIN; INSERT INTO halves VALUES (1)", true, false},
		{"settings before BEGIN", "", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN", true, false},
		{"XA", "", "XA START 'x'", true, false},
		{"autocommit off", "", "SET autocommit=0", false, false},
		{"first write with autocommit off", "SET autocommit=0", "INSERT INTO halves VALUES (1)", true, false},
		{"CALL", "", "CALL opens()", true, false},
		{"temporary table", "", "CREATE TEMPORARY TABLE halves (a INT)", true, false},
		{"LOCK TABLES", "", "LOCK TABLES halves WRITE", true, false},
		{"USE", "", "USE mysql", false, false},
		{"a write", "", "INSERT INTO halves VALUES (1)", true, true},
		{"a read with autocommit off", "SET autocommit=0", "SELECT * FROM halves", true, true},
	}
	refusals := []struct {
		name   string
		refuse func(t *testing.T, p *testProxy)
	}{
		{"held too long", func(t *testing.T, p *testProxy) { p.gate.Hold() }},
		{"queue full", func(t *testing.T, p *testProxy) {
			cfg := gateConfig(60_000)
			cfg.MaxHeldBytes = 1
			if err := p.gate.Configure(cfg); err != nil {
				t.Fatal(err)
			}
			p.gate.Hold()
		}},
		{"primary out of reach", func(t *testing.T, p *testProxy) { p.moveTo(t, "127.0.0.1:1") }},
	}
	for _, r := range refusals {
		for _, tt := range tests {
			for _, prepared := range []bool{false, true} {
				name := r.name + "/" + tt.name
				if prepared {
					name += ", prepared"
				}
				if !tt.held && r.name != "primary out of reach" || prepared && tt.name != "BEGIN" {
					continue
				}
				t.Run(name, func(t *testing.T) {
					p := newProxy(t, a.addr, func(cfg *Config) { cfg.BackendWait = 50 * time.Millisecond })
					if err := p.gate.Configure(gateConfig(50)); err != nil {
						t.Fatal(err)
					}
					c := raw(t, p.addr, rawCaps)
					c.must("TRUNCATE halves")
					if tt.before != "" {
						c.must(tt.before)
					}
					first := append([]byte{packet.ComQuery}, tt.first...)
					if prepared {
						if slices.Contains([]string{"BEGIN", "START TRANSACTION", "XA", "LOCK TABLES", "USE"}, tt.name) {
							onlyMariaDB(t, "this statement in the binary protocol")
						}
						id, _, _ := c.prepare(tt.first)
						first = slices.Concat([]byte{packet.ComStmtExecute}, u32(id), []byte{0, 1, 0, 0, 0})
					}
					r.refuse(t, p)
					burst := packet.AppendPacket(nil, 0, first)
					if !tt.goesOn {
						burst = packet.AppendPacket(burst, 0, append([]byte{packet.ComQuery}, "INSERT INTO halves VALUES (2)"...))
						burst = packet.AppendPacket(burst, 0, append([]byte{packet.ComQuery}, "COMMIT"...))
					}
					if err := c.l.Write(burst); err != nil {
						t.Fatal(err)
					}
					e := c.result().err
					p.moveTo(t, a.addr)
					if tt.goesOn {
						if e == nil || e.Code == packet.CodeConnectionKilled {
							t.Errorf("refused with %v", e)
						}
						c.must("DO 0")
						return
					}
					if e == nil || e.Code != packet.CodeConnectionKilled || e.State != packet.StateConnectionFailure {
						t.Errorf("refused with %v, want the end of the session", e)
					}
					c.dropped()
					if n := a.scalar(t, "SELECT COUNT(*) FROM shop.halves"); n != "0" {
						t.Errorf("%s rows were written alone", n)
					}
				})
			}
		}
	}
}

// TestFencedBegin: a read-only server refuses these. The write behind them must not find it writable again, alone.
func TestFencedBegin(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE OR REPLACE TABLE shop.halves (a INT)")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL read_only=0") })
	for _, tt := range []struct {
		name, first string
		wait        time.Duration
		goesOn      bool
	}{
		{"waits", "START TRANSACTION READ WRITE", time.Minute, true},
		{"has waited", "START TRANSACTION READ WRITE", time.Millisecond, false},
		{"cannot wait", "LOCK TABLES halves WRITE", time.Minute, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newProxy(t, a.addr, func(cfg *Config) { cfg.BackendWait = tt.wait })
			c := raw(t, p.addr, rawCaps)
			a.exec(t, "SET GLOBAL read_only=1")
			var burst []byte
			for _, query := range []string{tt.first, "INSERT INTO halves VALUES (1)", "ROLLBACK"} {
				burst = packet.AppendPacket(burst, 0, append([]byte{packet.ComQuery}, query...))
			}
			if err := c.l.Write(burst); err != nil {
				t.Fatal(err)
			}
			if tt.goesOn {
				eventually(t, "it was refused twice", func() bool { return p.Stats().Retries >= 2 })
				a.exec(t, "SET GLOBAL read_only=0")
				for range 3 {
					if r := c.result(); r.err != nil {
						t.Error(r.err)
					}
				}
			} else {
				if r := c.result(); r.err == nil || r.err.Code != packet.CodeReadOnly {
					t.Errorf("refused with %v", r.err)
				}
				a.exec(t, "SET GLOBAL read_only=0")
				c.dropped()
			}
			if n := a.scalar(t, "SELECT COUNT(*) FROM shop.halves"); n != "0" {
				t.Errorf("%s rows were written alone", n)
			}
		})
	}
}
