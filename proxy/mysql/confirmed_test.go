package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// confirming makes the proxy record its confirmed position.
func (p *testProxy) confirming() *Confirmed {
	g, _ := p.dir.LookupGroup("main")
	primary, _, _ := p.gate.Current()
	g.Confirmed = new(Confirmed)
	g.Confirmed.Follow(primary, api.Confirmed{Era: "1"})
	p.dir.setGroup(g)
	return g.Confirmed
}

func TestMySQLConfirmedPosition(t *testing.T) { TestConfirmedPosition(t) }

// R39: when a client has the OK of a commit, the proxy has its GTID.
func TestConfirmedPosition(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i INT); CREATE PROCEDURE shop.adds() BEGIN INSERT INTO shop.t VALUES (1); SELECT 1; INSERT INTO shop.t VALUES (2); END")
	const insert, tracked = "INSERT INTO t VALUES (1)", "SET session_track_system_variables="
	const open = "BEGIN|" + insert + "|"
	scripts := []string{
		insert, "?" + insert + "|!", insert + "; SELECT 1", "CALL adds()", "TRUNCATE t", "DO 1|reset|" + insert, "DO 1|SET NAMES latin1|" + insert,
		open + "COMMIT", open + "COMMIT AND CHAIN", open + "BEGIN", "SET autocommit=0|" + insert + "|SET autocommit=1",
		"XA START 'a'|" + insert + "|XA END 'a'|XA PREPARE 'a'|XA COMMIT 'a'", open + "SHOW VARIABLES LIKE 'x'|COMMIT",
		"DO 1|" + tracked + "''|" + insert, "DO 1|" + tracked + "'*'|" + insert, open + tracked + "'time_zone'|COMMIT",
		"DO 1|" + tracked + "CONCAT(@@session_track_system_variables,',sql_mode')|" + insert, "SET character_set_connection=utf16|" + insert,
	}
	if !onMySQL(t) {
		scripts = append(scripts, tracked+"'last_gtid'|"+insert, tracked+"''|SET sql_mode='ORACLE,EMPTY_STRING_IS_NULL'|"+insert, "SET gtid_domain_id=7|"+insert)
	}
	logged := func() gtid.Set {
		set, err := gtid.Parse(a.scalar(t, a.proc.Pick("SELECT @@gtid_binlog_pos", "SELECT @@global.gtid_executed")))
		if err != nil {
			t.Fatal(err)
		}
		return set
	}
	for _, pool := range []int{0, 1} {
		p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: pool})
		mark := p.confirming()
		for _, kind := range clientKinds[:2] {
			for _, script := range scripts {
				c, before := raw(t, p.addr, rawCaps&^(packet.CapNoSchema|packet.CapDeprecateEOF)|kind), logged()
				r := c.play(strings.Split(script, "|"), nil)
				for r.err == nil && r.ok.Status&packet.StatusMoreResults != 0 {
					r = c.result()
				}
				if r.err != nil {
					t.Fatalf("%s: %v", script, r.err)
				}
				report, after := mark.Report(), logged()
				if got, _ := gtid.Parse(report.Position); before.Covers(after) || !got.Covers(after.Minus(before)) || !after.Covers(got) || report.Partial {
					t.Errorf("pool %d, capabilities %#x, %s: %+v, and the server went from %s to %s", pool, kind, script, report, before, after)
				}
				p.leave(c)
			}
		}
	}
}

// TestUntoldCommit: an EOF packet carries no GTID, and the proxy does not take that for a complete position or for hidden state.
func TestUntoldCommit(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i INT); CREATE SEQUENCE shop.s NOCACHE")
	for _, kind := range clientKinds {
		p := newProxy(t, a.addr)
		mark, c := p.confirming(), raw(t, p.addr, rawCaps&^packet.CapDeprecateEOF|kind)
		exact := func() bool { return mark.Report().Position == a.scalar(t, "SELECT @@gtid_binlog_pos") }
		c.must("INSERT INTO t VALUES (1) RETURNING i")
		if exact() == mark.Report().Partial || exact() != (kind&packet.CapDeprecateEOF != 0) {
			t.Errorf("after RETURNING: %+v", mark.Report())
		}
		c.must("INSERT INTO t VALUES (1)")
		if !exact() || mark.Report().Partial {
			t.Errorf("after the next commit: %+v", mark.Report())
		}
		c.must("ANALYZE TABLE t")
		c.must("OPTIMIZE TABLE t")
		c.must("SELECT NEXTVAL(s)")
		p.event(t, "crash", a, b)
		c.must("DO 1")
	}
}

// TestGTIDTrackingIsInvisible compares the answers to logged writes byte for byte, while the client changes its tracked variables.
func TestGTIDTrackingIsInvisible(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i INT)")
	const tracked = "|SET session_track_system_variables="
	const work = "|INSERT t VALUES (1)|INSERT t VALUES (1),(2)|SELECT ROW_COUNT()|BEGIN|DELETE FROM t|COMMIT|SET time_zone='+01:00'|" +
		"SELECT @@session_track_system_variables|INSERT t VALUES (1) RETURNING i|DO 1|DELETE FROM t|SHOW WARNINGS|SHOW VARIABLES LIKE 'session_track%'|DO 1"
	const script = "DO 1" + work + tracked + "'*'" + work + tracked + "'last_gtid,time_zone'" + work + tracked + "'autocommit'" + work +
		tracked + "''" + work + "|SET sql_mode='EMPTY_STRING_IS_NULL',character_set_connection=utf16" + work
	p := newProxy(t, a.addr)
	for _, kind := range clientKinds {
		play := func(address string) (answers []string) {
			a.exec(t, "RESET MASTER") // both runs get the same GTIDs
			c := raw(t, address, rawCaps&^packet.CapDeprecateEOF|kind)
			for query := range strings.SplitSeq(script, "|") {
				c.send(packet.ComQuery, []byte(query)...)
				c.send(packet.ComStatistics) // its answer marks the end
				for p := c.packet(); !strings.HasPrefix(string(p), "Uptime"); p = c.packet() {
					query += "|" + string(p)
				}
				answers = append(answers, query)
			}
			return answers
		}
		want := play(a.addr)
		for i, got := range play(p.addr) {
			if got != want[i] {
				t.Errorf("capabilities %#x, step %d:\n got %q\nwant %q", kind, i, got, want[i])
			}
		}
	}
}

// TestConfirmedUnderServerDefaults: a new and a renewed connection report GTIDs, whatever the server tracks by default. With an
// empty default MariaDB 10.11 reports no variable at all, and the position must then be partial.
func TestConfirmedUnderServerDefaults(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i INT)")
	defer a.exec(t, "SET GLOBAL session_track_system_variables=DEFAULT")
	for _, list := range []string{"", "*", "last_gtid,time_zone"} {
		a.exec(t, "SET GLOBAL session_track_system_variables='"+list+"'")
		p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
		for range 3 {
			mark := p.confirming()
			c := raw(t, p.addr, rawCaps|packet.CapSessionTrack)
			c.play(strings.Split("BEGIN|INSERT t VALUES (1)|ROLLBACK|BEGIN|INSERT t VALUES (1)", "|"), nil)
			if mark.Report() != (api.Confirmed{Era: "1"}) {
				t.Errorf("with %q, before any commit: %+v", list, mark.Report())
			}
			told := c.must("COMMIT").ok.Status&packet.StatusStateChanged != 0
			exact := mark.Report().Position == a.scalar(t, "SELECT @@gtid_binlog_pos")
			if got := c.value("SELECT @@session_track_system_variables"); got != list || told != (list != "") ||
				exact == mark.Report().Partial || !exact && list != "" {
				t.Errorf("with %q the client reads %q and gets a report: %v; the proxy has %+v", list, got, told, mark.Report())
			}
			p.leave(c)
		}
	}
}
