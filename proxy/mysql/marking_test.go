package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

const markingCaps = rawCaps&^packet.CapNoSchema | packet.CapMultiStmts

// useMarkers turns Replay on for a user, in a host group that has lost nothing.
func (p *testProxy) useMarkers(name string) {
	user, _ := p.dir.LookupUser(name)
	user.Replay = true
	p.dir.addUser(user)
	g, _ := p.dir.LookupGroup("main")
	if g.Confirmed == nil {
		g.Confirmed = &Confirmed{}
		p.dir.setGroup(g)
	}
	p.historyIs("whole")
}

func (p *testProxy) historyIs(name string) {
	g, _ := p.dir.LookupGroup("main")
	primary, _, _ := p.gate.Current()
	g.Confirmed.Follow(primary, api.Confirmed{Era: "1", Lossless: name})
}

func (s *mariadb) createMarkers(t *testing.T, account string) {
	if err := s.proc.Exec(t.Context(), markers.Statements(account, "%")...); err != nil {
		t.Fatal(err)
	}
}

// outcomeRig is a primary with a semi-sync replica, behind a link that breaks.
type outcomeRig struct {
	*testProxy
	t    *testing.T
	a, b *mariadb
	link *faultyLink
	c    *rawClient
}

func (r outcomeRig) run(name string, f func(*testing.T, outcomeRig)) {
	r.t.Run(name, func(t *testing.T) {
		r.t, r.link = t, newFaultyLink(t, r.a.addr)
		r.testProxy = newProxy(t, r.link.addr, func(cfg *Config) { cfg.BackendWait = time.Minute })
		r.useMarkers(testUser)
		raw(t, r.addr, markingCaps).must("DELETE FROM paid") // also claims the markers
		r.c = raw(t, r.addr, markingCaps)
		f(t, r)
		if r.link.play() != 0 {
			t.Error("a fault has not happened")
		}
	})
}

// last plays a script, with the faults during its last step.
func (r outcomeRig) last(script string, faults ...linkFault) rawResult {
	steps := strings.Split(script, "|")
	return r.c.play(slices.Insert(steps, len(steps)-1, "arm"), func(string) { r.link.play(faults...) })
}

// want checks the answer's error, the rows of the table, and the verdicts: committed, not committed and unknown.
func (r outcomeRig) want(got rawResult, code uint16, rows int, verdicts string) {
	r.t.Helper()
	if (got.err == nil) != (code == 0) || got.err != nil && got.err.Code != code {
		r.t.Fatalf("the client got %v, want error %d", got.err, code)
	}
	if n := r.a.scalar(r.t, "SELECT COUNT(*) FROM shop.paid LOCK IN SHARE MODE"); n != fmt.Sprint(rows) {
		r.t.Errorf("%s rows, want %d", n, rows)
	}
	if c := &r.stats.outcomes; fmt.Sprint(c.confirmed.Load(), c.barred.Load(), c.undecided.Load()) != verdicts {
		r.t.Errorf("verdicts %d %d %d, want %s", c.confirmed.Load(), c.barred.Load(), c.undecided.Load(), verdicts)
	}
}

func (r outcomeRig) admin(text string) func() { return func() { r.a.exec(r.t, text) } }

func (r outcomeRig) awaitThread(condition string) {
	eventually(r.t, condition, func() bool {
		return r.a.scalar(r.t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='app' AND "+condition) != "0"
	})
}

// acknowledge makes the commits of a wait for b.
func acknowledge(t *testing.T, a, b *mariadb) {
	a.exec(t, "SET GLOBAL rpl_semi_sync_master_timeout=600000; SET GLOBAL rpl_semi_sync_master_wait_point=AFTER_SYNC; SET GLOBAL rpl_semi_sync_master_enabled=1")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0") })
	b.exec(t, "SET GLOBAL rpl_semi_sync_slave_enabled=1")
}

const (
	pay       = "INSERT INTO paid (n) VALUES (1)"
	payInTx   = "BEGIN|INSERT INTO paid VALUES (1,1)|"
	barText   = "SET bars="
	checkText = "FOUND_ROWS(),LAST_INSERT_ID()"
	markText  = "SET commits="
)

var (
	lostOK     = linkFault{text: "COMMIT", kind: dropAnswer}
	lostCommit = linkFault{text: "COMMIT", kind: dropCommand}
)

func TestMySQLOutcome(t *testing.T) { TestOutcome(t) }

// TestOutcome (R40) breaks the link to a real server at each step of a commit, and of its examination.
func TestOutcome(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "SET GLOBAL binlog_format=ROW; CREATE TABLE shop.paid (id INT AUTO_INCREMENT PRIMARY KEY, n INT)")
	a.createMarkers(t, testUser)
	t.Run("same as directly", func(t *testing.T) { sameAsDirectly(t, a) })
	acknowledge(t, a, b)
	replicate(t, a, b)
	eventually(t, "the table is older than any commit", func() bool {
		return a.scalar(t, "SELECT MAX(CREATE_TIME)<NOW()-INTERVAL 1 SECOND FROM information_schema.TABLES WHERE TABLE_SCHEMA='"+markers.Database+"'") == "1"
	})
	r := outcomeRig{t: t, a: a, b: b}
	r.committed()
	r.notCommitted()
	t.Run("opening", func(t *testing.T) { outcomeRig{t: t, a: a, b: b}.opening() })
	t.Run("values", func(t *testing.T) { outcomeRig{t: t, a: a, b: b}.values() })
	r.acknowledgements()
	r.unknown()
	r.stock()
	r.replacedTable() // last, because a table proves no rollback in its first second
}

func (r outcomeRig) committed() {
	for _, tt := range []struct {
		script, cut string
		open        bool
	}{
		{payInTx + "COMMIT", "COMMIT", false},
		{payInTx + "COMMIT AND CHAIN", "COMMIT", true},
		{payInTx + "BEGIN", "BEGIN", true},
		{payInTx + "?COMMIT|!", "\x17", false},
		{"SET completion_type=CHAIN|" + payInTx + "COMMIT", "COMMIT", true},
		{"SET autocommit=0|" + pay + "|SET autocommit=1", "autocommit=1", false},
		{"BEGIN|SAVEPOINT s|" + pay + "|ROLLBACK TO s|" + pay + "|COMMIT", "COMMIT", false},
		{"SET sql_mode='ANSI,NO_BACKSLASH_ESCAPES',sql_safe_updates=1,sql_select_limit=0|SET NAMES gbk|" + payInTx + "COMMIT", "COMMIT", false},
		{"SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE|SET completion_type=2|" + pay, "COMMIT", false},
		{"?" + pay + "|!", "COMMIT", false},
	} {
		r.run(tt.script, func(t *testing.T, r outcomeRig) {
			got := r.last(tt.script, linkFault{text: tt.cut, kind: dropAnswer})
			r.want(got, 0, 1, "1 0 0")
			for _, status := range []uint16{got.ok.Status, r.c.must("DO 0").ok.Status} {
				if status&packet.StatusAutocommit == 0 || status&packet.StatusInTrans != 0 != tt.open {
					t.Errorf("status %#x", status)
				}
			}
		})
	}
	r.run("the true id and count", func(t *testing.T, r outcomeRig) {
		got := r.last(pay+",(2),(3)", lostOK)
		r.want(got, 0, 3, "1 0 0")
		if id := r.a.scalar(t, "SELECT MIN(id) FROM shop.paid"); got.ok.Affected != 3 || fmt.Sprint(got.ok.InsertID) != id {
			t.Errorf("got %+v, want id %s", got.ok, id)
		}
		g, _ := r.dir.LookupGroup("main")
		position := r.a.scalar(t, r.a.proc.Pick("SELECT @@gtid_binlog_pos", "SELECT "+ownExecuted))
		if report := g.Confirmed.Report(); report.Position != position || report.Partial {
			t.Errorf("R39: confirmed %+v, want %s", report, position)
		}
	})
	r.run("a session that cannot move gets its OK first", func(t *testing.T, r outcomeRig) {
		r.want(r.last("CREATE TEMPORARY TABLE own (i INT)|"+payInTx+"COMMIT", lostOK), 0, 1, "1 0 0")
		r.want(r.c.query(pay), packet.CodeConnectionKilled, 1, "1 0 0")
	})
	r.run("COMMIT arrives after a bar has waited for it", func(t *testing.T, r outcomeRig) {
		waited, arrive := context.WithCancel(t.Context())
		defer arrive()
		r.want(r.last(payInTx+"COMMIT", linkFault{"COMMIT", lateCommand, func() { <-waited.Done() }}, linkFault{"Uptime", delayCommand, func() {
			arrive()
			r.a.scalar(t, "SELECT COUNT(*) FROM shop.paid LOCK IN SHARE MODE")
		}}), 0, 1, "1 0 0")
	})
	r.run("the examination fails at each step", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, lostOK, linkFault{text: barText, kind: dropCommand}, linkFault{text: barText, kind: dropAnswer},
			linkFault{text: "SELECT commits-", kind: dropAnswer}), 0, 1, "1 0 0")
	})
}

func (r outcomeRig) unknown() {
	table := markers.Table(testUser)
	for _, damage := range []string{"DELETE FROM " + table, "UPDATE " + table + " SET owner=1", "UPDATE " + table + " SET commits=commits+7"} {
		r.run(damage, func(t *testing.T, r outcomeRig) {
			r.want(r.last(pay, linkFault{"COMMIT", dropAnswer, r.admin(damage)}), packet.CodeOutcomeUnknown, 1, "0 0 1")
		})
	}
	r.run("a loss before the bar", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, linkFault{"COMMIT", dropAnswer, func() { r.historyIs("other") }}), packet.CodeOutcomeUnknown, 1, "0 0 1")
	})
	r.run("a loss during the bar", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay, lostCommit, linkFault{barText, delayCommand, func() { r.historyIs("other") }}), packet.CodeOutcomeUnknown, 0, "0 0 1")
	})
	r.run("the update matches no row", func(t *testing.T, r outcomeRig) {
		r.want(r.last(payInTx+"COMMIT", linkFault{markText, delayCommand, r.admin("DELETE FROM " + table)}, lostOK), packet.CodeOutcomeUnknown, 1, "0 0 0")
		r.c = raw(t, r.addr, markingCaps)
		r.want(r.last(pay+"|"+pay, lostOK), 0, 3, "1 0 0")
	})
	for script, cut := range map[string]string{
		payInTx + "DROP TABLE IF EXISTS absent":                      "DROP",
		"LOCK TABLES paid WRITE|" + pay:                              "INSERT",
		"SET autocommit=0|LOCK TABLES paid WRITE|" + pay + "|COMMIT": "COMMIT",
	} {
		r.run(script, func(t *testing.T, r outcomeRig) {
			r.want(r.last(script, linkFault{text: cut, kind: dropAnswer}), packet.CodeOutcomeUnknown, 1, "0 0 0")
		})
	}
	r.run("sql_log_bin=0", func(t *testing.T, r outcomeRig) {
		defer r.admin("SET sql_log_bin=0; DELETE FROM shop.paid; SET sql_log_bin=1")()
		r.a.exec(t, "CREATE PROCEDURE shop.unlogs() SET sql_log_bin=0")
		const unasked = "INSERT INTO paid VALUES (1,1+0*ROW_COUNT())" // the proxy's question would change that count
		r.want(r.last("CALL unlogs()|BEGIN|"+unasked+"|COMMIT", lostOK), packet.CodeOutcomeUnknown, 1, "0 0 0")
	})
}
