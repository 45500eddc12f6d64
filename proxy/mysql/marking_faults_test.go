package mysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

func (r outcomeRig) notCommitted() {
	for _, script := range []string{pay, payInTx + "COMMIT"} {
		steps := []linkFault{{text: markText, kind: dropCommand}, {text: markText, kind: dropAnswer}}
		if script == pay {
			steps = append(steps, linkFault{text: pay, kind: dropCommand}, linkFault{text: pay, kind: dropAnswer})
		}
		for _, fault := range steps {
			r.run(fmt.Sprintf("%s, fault %d at %s", script, fault.kind, fault.text), func(t *testing.T, r outcomeRig) {
				r.want(r.last(script, fault), 0, 1, "0 0 0")
			})
		}
		r.run("the first COMMIT is lost, and the OK of the second: "+script, func(t *testing.T, r outcomeRig) {
			r.want(r.last(script, lostCommit, linkFault{text: markText, kind: delayCommand}, lostOK), 0, 1, "1 1 0")
		})
		if testing.Short() {
			continue
		}
		for at, verdicts := range map[string]string{markText: "0 0 0", "COMMIT": "0 1 0"} {
			r.run("the server is fenced at "+at+": "+script, func(t *testing.T, r outcomeRig) {
				defer r.admin("SET GLOBAL read_only=0")()
				next := map[string]string{markText: "ROLLBACK AND", "COMMIT": barText}[at]
				if at == markText && script != pay {
					next = "BEGIN"
				}
				r.want(r.last(script, linkFault{at, delayCommand, r.admin("SET GLOBAL read_only=1")},
					linkFault{next, delayCommand, r.admin("SET GLOBAL read_only=0")}), 0, 1, verdicts)
			})
		}
	}
	eventually(r.t, "the server can prove that it has not restarted", func() bool {
		return r.a.scalar(r.t, "SELECT VARIABLE_VALUE>3 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Uptime'") == "1"
	})
	r.run("the first COMMIT stays in the network until the replay is over", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, linkFault{"COMMIT", lateCommand, func() { <-t.Context().Done() }}), 0, 1, "0 1 0")
	})
	r.run("a deadlock at the marker confirms nothing", func(t *testing.T, r outcomeRig) {
		rival := raw(t, r.a.addr, markingCaps)
		r.last("CREATE TEMPORARY TABLE own (i INT)|" + payInTx + "DO 0")
		rival.must("BEGIN")
		rival.must("UPDATE " + markers.Table(testUser) + " SET bars=bars+1")
		rival.send(packet.ComQuery, []byte("DELETE FROM paid")...)
		got := r.c.query("COMMIT")
		rival.result()
		rival.must("ROLLBACK")
		r.want(got, packet.CodeConnectionKilled, 0, "0 0 0")
	})
	for _, kill := range []string{"KILL ", "KILL QUERY "} {
		r.run(kill+"is not undone", func(t *testing.T, r outcomeRig) {
			defer r.a.lockTable(t, "closed")()
			thread := r.c.value("SELECT CONNECTION_ID()")
			r.c.send(packet.ComQuery, []byte("INSERT closed VALUES (1)")...)
			r.awaitThread("INFO LIKE 'INSERT closed%' AND STATE LIKE 'Waiting%'")
			r.a.exec(t, kill+thread)
			if r.c.result().err == nil {
				t.Error("the write has succeeded")
			}
		})
	}
	r.run("MyISAM is written once", func(t *testing.T, r outcomeRig) {
		r.a.exec(t, "ALTER TABLE shop.paid ENGINE=MyISAM")
		defer r.admin("ALTER TABLE shop.paid ENGINE=InnoDB")()
		faults := []linkFault{{text: pay, kind: delayCommand}, {text: pay, kind: dropAnswer}} // MySQL refuses the first try
		if !onMySQL(t) {
			faults = faults[1:]
		}
		r.want(r.last(pay, faults...), packet.CodeOutcomeUnknown, 1, "0 0 0")
	})
	r.run("RETURNING", func(t *testing.T, r outcomeRig) {
		onlyMariaDB(t, "RETURNING")
		const long = pay + ",(2) RETURNING REPEAT('x',200000)"
		got := r.last(pay+" RETURNING id", lostCommit)
		r.want(got, 0, 1, "0 1 0")
		if len(got.rows) != 1 || string(got.rows[0][1:]) != r.a.scalar(t, "SELECT id FROM shop.paid") {
			t.Errorf("rows %q", got.rows)
		}
		got = r.last(long, lostOK)
		r.want(got, 0, 3, "1 1 0")
		if len(got.rows) != 2 {
			t.Errorf("%d rows", len(got.rows))
		}
		r.want(r.last(long, lostCommit), packet.CodeOutcomeUnknown, 3, "1 2 0")
	})
	r.run("a client that leaves", func(t *testing.T, r outcomeRig) {
		r.link.play(linkFault{"COMMIT", dropCommand, func() { r.gate.Hold() }})
		r.c.send(packet.ComQuery, []byte(pay)...)
		eventually(t, "the examination waits without a ticket", func() bool { return r.Stats().Held == 1 && r.gate.InFlight() == 0 })
		r.c.l.Net.Close()
		r.open(t, r.link.addr)
		r.historyIs("whole")
		eventually(t, "the session ends", func() bool { return r.Stats().Connections == 1 })
		if n := r.a.scalar(t, "SELECT COUNT(*) FROM shop.paid"); n != "0" {
			t.Errorf("%s rows", n)
		}
	})
}

func (r outcomeRig) acknowledgements() {
	const secondTry = "innodb_lock_wait_timeout"
	writeAlone := func(r outcomeRig) (undo func()) { // R44
		g, _ := r.dir.LookupGroup("main")
		primary, _, _ := r.gate.Current()
		g.Confirmed.Follow(primary, api.Confirmed{Era: "1", Lossless: "whole", Alone: true})
		r.a.exec(r.t, "SET GLOBAL rpl_semi_sync_master_enabled=0")
		return r.admin("SET GLOBAL rpl_semi_sync_master_enabled=1")
	}
	r.run("a primary that writes alone needs no acknowledgement", func(t *testing.T, r outcomeRig) {
		defer writeAlone(r)()
		r.want(r.last(pay, lostOK), 0, 1, "1 0 0")
	})
	r.run("writing alone ends during the bar", func(t *testing.T, r outcomeRig) {
		defer writeAlone(r)()
		r.want(r.last(pay, lostOK, linkFault{barText, delayCommand, func() { r.historyIs("whole") }},
			linkFault{secondTry, delayCommand, func() { r.historyIs("other") }}), packet.CodeOutcomeUnknown, 1, "0 0 1")
	})
	r.run("semi-sync is turned off during the bar", func(t *testing.T, r outcomeRig) {
		defer r.admin("SET GLOBAL rpl_semi_sync_master_enabled=1")()
		r.want(r.last(pay, lostOK, linkFault{barText, delayCommand, r.admin("SET GLOBAL rpl_semi_sync_master_enabled=0")},
			linkFault{secondTry, delayCommand, func() { r.historyIs("other") }}), packet.CodeOutcomeUnknown, 1, "0 0 1")
	})
	if testing.Short() {
		return
	}
	r.run("the first attempt waits for its acknowledgement", func(t *testing.T, r outcomeRig) {
		r.b.exec(t, "STOP SLAVE IO_THREAD")
		r.want(r.last(pay, linkFault{text: "COMMIT", kind: lateCommand}, linkFault{text: barText, kind: delayCommand},
			linkFault{secondTry, delayCommand, func() { r.b.exec(t, "START SLAVE IO_THREAD") }}), 0, 1, "1 0 0")
	})
	r.run("a bar that semi-sync has given up on is repeated", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, lostOK, linkFault{barText, delayCommand, func() {
			r.b.exec(t, "STOP SLAVE IO_THREAD")
			r.a.exec(t, "SET GLOBAL rpl_semi_sync_master_timeout=1")
		}}, linkFault{"SHOW GLOBAL STATUS", delayCommand, func() {
			r.a.exec(t, "SET GLOBAL rpl_semi_sync_master_timeout=600000")
			r.b.exec(t, "START SLAVE IO_THREAD")
			eventually(t, "semi-sync is on", func() bool {
				return r.a.scalar(t, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='"+
					r.a.proc.Pick("Rpl_semi_sync_master_status", "Rpl_semi_sync_source_status")+"'") == "ON"
			})
			r.a.exec(t, "UPDATE shop.paid SET n=n+1") // another commit is acknowledged
		}}, linkFault{text: barText, kind: delayCommand}), 0, 1, "1 0 0")
	})
}

func (r outcomeRig) stock() {
	table := markers.Table(testUser)
	count := func(t *testing.T) string { return r.a.scalar(t, "SELECT COUNT(*) FROM "+table) }
	r.run("short sessions share the markers, also past a snapshot", func(t *testing.T, r outcomeRig) {
		before := count(t)
		r.c.must("/*M!101108 SET innodb_snapshot_isolation=1 */")
		r.last("BEGIN|SELECT * FROM paid|" + pay)
		thread := r.c.value("SELECT CONNECTION_ID()")
		for range 33 {
			c := raw(t, r.addr, markingCaps)
			c.must(pay)
			c.l.Net.Close()
		}
		r.want(r.c.query("COMMIT"), 0, 34, "0 0 0")
		eventually(t, "the commits are counted, which follows their OK", func() bool { return r.stats.outcomes.marked.Load() >= 35 })
		if n := r.stats.outcomes.marked.Load(); n != 35 || count(t) != before || r.c.value("SELECT CONNECTION_ID()") != thread {
			t.Errorf("%d commits with a marker, and %s markers after %s", n, count(t), before)
		}
		r.want(r.last(pay+"|"+pay, lostCommit), 0, 36, "0 1 0") // the session can still move
	})
	r.run("a tracking client sees nothing of a new marker", func(t *testing.T, r outcomeRig) {
		onlyMariaDB(t, "SET STATEMENT")
		p := newProxy(t, r.a.addr)
		p.useMarkers(testUser)
		got := raw(t, p.addr, markingCaps|packet.CapSessionTrack).play([]string{"SET session_track_state_change=1", "BEGIN", pay, "COMMIT"}, nil)
		r.want(got, 0, 1, "0 0 0")
		if got.ok.Status != packet.StatusAutocommit || p.stats.outcomes.marked.Load() != 1 {
			t.Errorf("status %#x, or the commit had no marker", got.ok.Status)
		}
	})
	lostClaim, lostNext := linkFault{text: "ON DUPLICATE KEY", kind: dropCommand}, linkFault{kind: dropCommand}
	for name, faults := range map[string][]linkFault{"its own connection": {lostClaim}, "both connections": {lostClaim, lostNext}} {
		for _, script := range []string{pay, payInTx + "COMMIT"} {
			r.run("a claim loses "+name, func(t *testing.T, r outcomeRig) {
				r.testProxy = newProxy(t, r.link.addr, func(cfg *Config) { cfg.BackendWait = time.Minute })
				r.useMarkers(testUser)
				r.c = raw(t, r.addr, markingCaps)
				r.want(r.last(script, faults...), 0, 1, "0 0 0")
			})
		}
	}
	r.run("retired markers are claimed again", func(t *testing.T, r outcomeRig) {
		before := count(t)
		r.a.exec(t, "UPDATE "+table+" SET commits=commits+5")
		r.want(r.last(pay+"|"+pay+"|"+pay, lostOK), 0, 3, "1 0 0")
		if count(t) != before {
			t.Errorf("%s markers after %s", count(t), before)
		}
	})
	for _, commit := range []string{"BEGIN", "SET autocommit=1"} {
		r.run("no replay of an unmarked "+commit, func(t *testing.T, r outcomeRig) {
			r.a.exec(t, "DELETE FROM "+table)
			r.want(r.last("SET autocommit=0|REPLACE paid (n) VALUES (1)|"+commit, linkFault{text: commit, kind: dropAnswer}), packet.CodeOutcomeUnknown, 1, "0 0 0")
		})
	}
	if testing.Short() {
		return
	}
	r.run("a full table yields only abandoned rows", func(t *testing.T, r outcomeRig) {
		r.a.exec(t, "REPLACE "+table+" WITH RECURSIVE n(i) AS (SELECT 0 UNION SELECT i+1 FROM n WHERE i<255) SELECT a.i*256+b.i,1,9,0,UNIX_TIMESTAMP() FROM n a,n b")
		r.want(r.last(pay+"|"+pay), 0, 2, "0 0 0")
		if r.stats.outcomes.unmarked.Load() != 2 {
			t.Error("a row in use was taken")
		}
		r.a.exec(t, "UPDATE "+table+" SET used=used-90000 WHERE slot%16=0")
		eventually(t, "a commit has a marker", func() bool {
			r.c.must("DELETE FROM paid")
			return r.stats.outcomes.marked.Load() > 1
		})
		if got := r.a.scalar(t, "SELECT GROUP_CONCAT(slot%16) FROM "+table+" WHERE owner!=1"); got != "0,0" {
			t.Errorf("taken: %s", got)
		}
	})
}

// replacedTable loads older copies of the markers' table.
func (r outcomeRig) replacedTable() {
	table := markers.Table(testUser)
	r.a.exec(r.t, "DELETE FROM "+table)
	dump := func(t *testing.T) (rows string) {
		r.a.exec(t, "DROP TABLE IF EXISTS shop.dumped; CREATE TABLE shop.dumped LIKE "+table+"; INSERT shop.dumped SELECT * FROM "+table)
		return "REPLACE " + table + " SELECT * FROM shop.dumped"
	}
	recreate := "DROP TABLE " + table + "; " + markers.Create(testUser) + "; "
	r.run("older rows are loaded during the doubt", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay+"|"+pay, linkFault{"COMMIT", dropAnswer, r.admin(dump(t))}), packet.CodeOutcomeUnknown, 2, "0 0 1")
	})
	r.run("sessions recover from older rows", func(t *testing.T, r outcomeRig) {
		rows := dump(t)
		r.last(strings.Repeat(pay+"|", 31) + pay) // each marker
		r.a.exec(t, rows)
		r.want(r.last(pay+"|"+pay+"|"+pay, lostCommit), 0, 35, "0 1 0")
	})
	r.run("the latest dump is loaded during the doubt", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, linkFault{"COMMIT", dropAnswer, r.admin(recreate + dump(t))}), packet.CodeOutcomeUnknown, 1, "0 0 1")
	})
	r.run("a dump that has the commit confirms it", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, linkFault{"COMMIT", dropAnswer, func() { r.a.exec(t, recreate+dump(t)) }}), 0, 1, "1 0 0")
	})
	r.run("an open transaction outlasts the load of a dump", func(t *testing.T, r outcomeRig) {
		rows := dump(t)
		r.last(strings.Repeat(pay+"|", 32) + "BEGIN|SELECT * FROM paid|" + pay)
		r.a.exec(t, recreate+rows)
		r.want(r.c.query("COMMIT"), 0, 33, "0 0 0")
		r.want(r.last(pay+"|"+pay+"|"+pay, lostOK), 0, 36, "1 0 0")
	})
	r.run("a missing table fails no write", func(t *testing.T, r outcomeRig) {
		r.c.must(pay)
		r.a.exec(t, "DROP TABLE "+table)
		defer r.admin(markers.Create(testUser))()
		got := r.last("BEGIN|" + pay + "|COMMIT|SHOW WARNINGS")
		r.want(r.last(pay+"|"+pay), 0, 4, "0 0 0")
		if len(got.rows) != 0 || r.stats.outcomes.unmarked.Load() != 3 {
			t.Errorf("warnings %q, %d commits without a marker", got.rows, r.stats.outcomes.unmarked.Load())
		}
	})
}
