package mysql

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
)

// refusalScene is a client whose next command the proxy answers itself.
type refusalScene struct {
	*rawClient
	p    *testProxy
	a, b *mariadb
}

func queryOf(text string) []byte { return append([]byte{packet.ComQuery}, text...) }

// sizesToRefuse has each side of the proxy's buffer, and a command at or beyond the end of one packet.
func sizesToRefuse(t *testing.T) []int {
	const buffer = 1 << 20
	r := testkit.Rand(t.Name())
	split := []int{packet.MaxPayload, packet.MaxPayload + 1, packet.MaxPayload + r.IntN(buffer)}
	return []int{100 + r.IntN(buffer-100), buffer, buffer + 1, buffer + 2 + r.IntN(2*buffer), split[r.IntN(len(split))]}
}

// TestRefusalConsumesTheCommand: a command of any size gets one answer, with the sequence id that follows its last packet.
// The next command gets its own answer.
func TestRefusalConsumesTheCommand(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE TABLE shop.only_here (n INT)")
	always := func(command ...byte) func(refusalScene) []byte { return func(refusalScene) []byte { return command } }
	hold := func(text string) func(refusalScene) []byte {
		return func(s refusalScene) []byte {
			s.p.gate.Hold()
			return queryOf(text)
		}
	}
	moved := func(code byte) func(refusalScene) []byte {
		return func(s refusalScene) []byte {
			id, _, _ := s.prepare("SELECT n FROM only_here")
			s.p.moveTo(s.t, s.b.addr)
			s.must("DO 0")
			return slices.Concat([]byte{code}, u32(id), []byte{0, 1, 0, 0, 0})
		}
	}
	for _, tt := range []struct {
		name         string
		reader, ends bool
		code         uint16                    // 0: an OK of the proxy's own
		stage        func(refusalScene) []byte // returns the start of the command
	}{
		{name: "unknown command", code: packet.CodeUnknownCommand, stage: always(0x7f)},
		{name: "shutdown", code: packet.CodeUnknownCommand, stage: always(packet.ComShutdown)},
		{name: "table dump", code: packet.CodeUnknownCommand, stage: always(packet.ComTableDump)},
		{name: "binary log", code: packet.CodeUnknownCommand, stage: always(packet.ComBinlogDump)},
		{name: "bulk execution", code: packet.CodeUnknownCommand, stage: always(packet.ComStmtBulkExecute)},
		{name: "unknown statement", code: packet.CodeUnknownStmt, stage: always(packet.ComStmtExecute, 9, 0, 0, 0)},
		{name: "unknown thread", code: packet.CodeNoSuchThread, stage: func(s refusalScene) []byte {
			return append([]byte{packet.ComProcessKill}, u32(s.id^1)...)
		}},
		{name: "too many statements", code: packet.CodeTooManyStmts, stage: func(s refusalScene) []byte {
			s.prepare("DO 1")
			return append([]byte{packet.ComStmtPrepare}, "DO 2"...)
		}},
		{name: "table is missing after a move", code: 1146, stage: moved(packet.ComStmtExecute)},
		{name: "reset after a move", stage: moved(packet.ComStmtReset)},
		{name: "ping", stage: always(packet.ComPing)},
		{name: "write at the reader port", reader: true, code: packet.CodeReadOnly, stage: always(queryOf("DELETE FROM only_here")...)},
		{name: "script in a reader's transaction", reader: true, code: packet.CodeReadOnly, stage: func(s refusalScene) []byte {
			s.must("BEGIN")
			return queryOf("DO 1; DO 2")
		}},
		{name: "write at a standby", code: packet.CodeReadOnly, stage: func(s refusalScene) []byte {
			g, _ := s.p.dir.LookupGroup("main")
			g.Site = api.SiteRole{Role: api.SiteStandby}
			s.p.dir.setGroup(g)
			s.must("DO 0")
			return queryOf("DELETE FROM only_here")
		}},
		{name: "sql_log_bin", code: codeNeedsPrivilege, stage: always(queryOf("SET sql_log_bin=0")...)},
		{name: "sql_log_bin from a variable", code: codeNeedsPrivilege, stage: always(queryOf("SET sql_log_bin=@unset")...)},
		{name: "held too long", code: packet.CodeReadOnly, stage: hold("DELETE FROM only_here")},
		{name: "BEGIN is held too long", ends: true, code: packet.CodeConnectionKilled, stage: hold("BEGIN")},
		{name: "transaction is lost", ends: true, code: packet.CodeConnectionKilled, stage: func(s refusalScene) []byte {
			s.must("BEGIN")
			s.must("INSERT INTO only_here VALUES (1)")
			s.a.exec(s.t, "KILL USER app")
			return []byte{packet.ComPing}
		}},
		{name: "change of the user", ends: true, code: 1043, stage: always(append([]byte{packet.ComChangeUser}, "no end"...)...)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, size := range sizesToRefuse(t) {
				p := newProxy(t, a.addr, func(cfg *Config) { cfg.MaxStatements, cfg.BackendWait = 1, 20*time.Millisecond })
				if err := p.gate.Configure(gateConfig(20)); err != nil {
					t.Fatal(err)
				}
				address := p.addr
				if tt.reader {
					address = p.readerPort(t)
				}
				c := raw(t, address, rawCaps&^packet.CapQueryAttributes)
				command := tt.stage(refusalScene{c, p, a, b})
				command = slices.Concat(command, bytes.Repeat([]byte{' '}, size-len(command)))
				c.send(command[0], command[1:]...)
				answer, seq, err := c.l.ReadPayload(1 << 16)
				if want := byte(size/packet.MaxPayload + 1); err != nil || seq != want {
					t.Fatalf("%d bytes: an answer with sequence id %d, want %d: %v", size, seq, want, err)
				}
				if e, _ := packet.ParseERR(answer); tt.code == 0 && answer[0] != packet.HeadOK || tt.code != 0 && (e == nil || e.Code != tt.code) {
					t.Fatalf("%d bytes: the answer is %q, want code %d", size, answer, tt.code)
				}
				if tt.ends {
					c.dropped()
					continue
				}
				if isHeld(p.gate) {
					p.open(t, a.addr)
				}
				if got := c.value("SELECT 'next'"); got != "next" || p.Stats().Errors > 1 {
					t.Errorf("%d bytes: the next statement gets %q, after %d errors", size, got, p.Stats().Errors)
				}
			}
		})
	}
}

func TestMySQLRefusalConsumesTheCommand(t *testing.T) { TestRefusalConsumesTheCommand(t) }

// TestLongReadInAReadersTransaction: a read that exceeds the buffer is no script, and stays in its transaction.
func TestLongReadInAReadersTransaction(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.list (n INT); INSERT INTO shop.list VALUES (1)")
	c := raw(t, newProxy(t, a.addr).readerPort(t), rawCaps)
	c.must("BEGIN")
	c.must("SELECT n FROM list")
	a.exec(t, "UPDATE shop.list SET n=2")
	long := "SELECT n FROM list WHERE '" + strings.Repeat("x", 1<<20+testkit.Rand(t.Name()).IntN(1<<20)) + "'<>''"
	if got := c.value(long); got != "1" {
		t.Errorf("the long read gets %s, want the row of its snapshot", got)
	}
	id, _, _ := c.prepare(long)
	if r := c.execute(id, 0); r.err != nil || len(r.rows) != 1 {
		t.Errorf("the prepared read gets %d rows, %v", len(r.rows), r.err)
	}
	if r := c.query(long + "; COMMIT; SET SESSION TRANSACTION READ WRITE; DO 1"); r.err == nil || r.err.Code != packet.CodeReadOnly {
		t.Errorf("a script behind the buffer's end gets %v", r.err)
	}
	if got := c.value("SELECT n FROM list"); got != "1" {
		t.Errorf("the next read gets %s, want the row of its snapshot", got)
	}
}

func TestMySQLLongReadInAReadersTransaction(t *testing.T) { TestLongReadInAReadersTransaction(t) }
