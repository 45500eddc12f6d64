package mysql

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

var long = flag.Bool("long", false, "shut MySQL down many times, and measure what a commit's confirmation costs")

// awaitReplica makes the server's commits wait for a replica that it lacks. plugin is "source" or "master".
func (s *mariadb) awaitReplica(t *testing.T, plugin string) {
	t.Helper()
	if _, err := s.root.Exec(fmt.Sprintf("SET GLOBAL rpl_semi_sync_%[1]s_timeout=600000, GLOBAL rpl_semi_sync_%[1]s_enabled=1", plugin)); err != nil {
		t.Fatal(err)
	}
}

func (s *mariadb) shutDown(t *testing.T) {
	t.Helper()
	if err := syscall.Kill(s.proc.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
}

const committingQuery = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK%' OR STATE LIKE '%handler commit'"

// TestMySQLL1ShutdownConfirmsNothing: a server without a replica answers OK to every waiting commit when it shuts down.
func TestMySQLL1ShutdownConfirmsNothing(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `CREATE TABLE shop.t (i INT); CREATE TABLE shop.locked (i INT); CREATE PROCEDURE shop.adds() INSERT INTO shop.t VALUES (1);
		CREATE FUNCTION shop.added() RETURNS INT BEGIN INSERT INTO shop.t VALUES (1); RETURN 1; END;
		CREATE PROCEDURE shop.chains() BEGIN INSERT INTO shop.t VALUES (1); COMMIT AND CHAIN; SELECT 'done'; END`)
	p := newProxy(t, a.addr)
	const insert = "INSERT INTO t VALUES (1)"
	const open = "BEGIN|" + insert + "|"
	clients := map[string]*rawClient{}
	last := map[*rawClient]string{}
	for i, script := range []string{
		insert, "?" + insert, insert + "; SELECT 1", "CALL adds()", "SELECT added()", "CREATE TABLE made (i INT)", "PREPARE p FROM '" + insert + "'|EXECUTE p",
		open + "COMMIT", open + "?COMMIT", open + "COMMIT AND CHAIN", open + "COMMIT; SELECT 1", open + "BEGIN", open + "CALL chains()",
		open + "LOCK TABLES locked WRITE", "SET autocommit=0|" + insert + "|SET autocommit=1", "SET completion_type=CHAIN|" + open + "COMMIT",
		"XA START 'a'|" + insert + "|XA END 'a'|XA PREPARE 'a'", "XA START 'b'|" + insert + "|XA END 'b'|XA COMMIT 'b' ONE PHASE",
		"XA START 'c'|" + insert + "|XA END 'c'|XA PREPARE 'c'|XA COMMIT 'c'",
	} {
		c := raw(t, p.addr, rawCaps&^(packet.CapNoSchema|packet.CapDeprecateEOF)|clientKinds[i%len(clientKinds)])
		steps := strings.Split(script, "|")
		for _, step := range steps[:len(steps)-1] {
			c.must(step)
		}
		clients[script], last[c] = c, steps[len(steps)-1]
	}
	direct := raw(t, a.addr, rawCaps)
	last[direct] = insert
	a.awaitReplica(t, "source")
	for c, step := range last {
		if text, prepared := strings.CutPrefix(step, "?"); prepared {
			id, _, _ := c.prepare(text)
			c.send(packet.ComStmtExecute, slices.Concat(u32(id), []byte{0, 1, 0, 0, 0})...)
		} else {
			c.send(packet.ComQuery, []byte(step)...)
		}
	}
	eventually(t, "all commits wait", func() bool {
		return a.scalar(t, committingQuery+" OR INFO LIKE 'XA %'") == fmt.Sprint(len(last)) // an XA statement may show no state
	})
	a.shutDown(t)
	if r := direct.result(); r.err != nil {
		t.Errorf("the server itself answers %v, so this test shows nothing", r.err)
	}
	for script, c := range clients {
		// The server may notice its shutdown later in the statement, and send an error of its own.
		if r := c.result(); r.err == nil || r.err.Code != packet.CodeOutcomeUnknown && r.err.Code != packet.CodeServerShutdown {
			t.Errorf("%s: answered %+v, %v", script, r, r.err)
		}
	}
	a.proc.Kill()
}

// TestMySQLCommitsOfALiveServerAreConfirmed has the states in which the semi-sync status proves nothing.
func TestMySQLCommitsOfALiveServerAreConfirmed(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i TINYINT)")
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, rawCaps)
	c.must("INSERT IGNORE INTO t VALUES (1),(300)")
	if got := c.value("SELECT CONCAT(ROW_COUNT(),' ',@@warning_count)"); !strings.HasPrefix(got, "2 ") {
		t.Errorf("after the confirmation the session's counts are %s", got)
	}
	eventually(t, "the server can prove its age", func() bool {
		return a.scalar(t, "SELECT VARIABLE_VALUE>3 FROM performance_schema.global_status WHERE VARIABLE_NAME='Uptime'") == "1"
	})
	others := "SELECT ID FROM information_schema.PROCESSLIST WHERE USER='app' AND ID!=" + c.value("SELECT CONNECTION_ID()")
	a.exec(t, "KILL "+a.scalar(t, others))
	c.must("INSERT INTO t VALUES (2)")
	a.exec(t, "SET GLOBAL rpl_semi_sync_source_timeout=1, GLOBAL rpl_semi_sync_source_enabled=1")
	c.must("INSERT INTO t VALUES (3)")

	used := func() time.Time {
		w := p.commitCheckerOf(a.addr)
		eventually(t, "the commitChecker rests", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return !w.asking })
		return w.used
	}
	before := used()
	for _, text := range []string{"SELECT 1", "BEGIN", "SELECT * FROM t", "COMMIT", "BEGIN", "INSERT INTO t VALUES (4)", "SELECT * FROM t FOR UPDATE"} {
		c.must(text)
		if !used().Equal(before) {
			t.Fatalf("%s commits nothing, and was confirmed", text)
		}
	}
}

// TestMySQLH2KillOfAWaitingCommit: the commit goes on waiting, and its client gets no OK.
func TestMySQLH2KillOfAWaitingCommit(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.waits (i INT)")
	p := newProxy(t, a.addr)
	leader, queued, killer := raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps)
	a.awaitReplica(t, "source")
	for i, c := range []*rawClient{leader, queued} {
		c.send(packet.ComQuery, []byte("INSERT INTO waits VALUES (1)")...)
		eventually(t, "the commit waits", func() bool { return a.scalar(t, committingQuery) == fmt.Sprint(i+1) })
	}
	killer.must(fmt.Sprint("KILL ", leader.id))
	if r := leader.result(); r.err == nil || r.err.Code != packet.CodeOutcomeUnknown {
		t.Errorf("the killed client was told %+v", r)
	}
	if got := a.scalar(t, "SELECT COUNT(*) FROM shop.waits") + " " + a.scalar(t, committingQuery); got != "0 2" {
		t.Errorf("rows and waiting commits: %s, want 0 2", got)
	}
	a.exec(t, "SET GLOBAL rpl_semi_sync_source_enabled=0")
	if r := queued.result(); r.err != nil {
		t.Errorf("the other commit: %v", r.err)
	}
}

// TestMySQLL1ManyShutdowns sends fresh commits in the first milliseconds of each shutdown, when the server's sessions still look healthy.
// The server has no replica, so every OK is false.
func TestMySQLL1ManyShutdowns(t *testing.T) {
	if !*long {
		t.Skip("takes minutes: -long")
	}
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (i INT)")
	plugins := []string{"source", "master"}
	if strings.HasPrefix(a.scalar(t, "SELECT @@version"), "9") {
		plugins = plugins[:1]
	}
	const rounds, pairs = 20, 30
	var direct, proxied int
	for round := range rounds {
		plugin := plugins[round%len(plugins)]
		a.proc.Kill()
		if err := a.proc.Start(t.Context(), "--plugin-load=semisync_"+plugin+".so", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"); err != nil {
			t.Fatal(err)
		}
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			p := newProxy(t, a.addr, func(cfg *Config) { cfg.BackendWait = time.Millisecond })
			var clients []*rawClient
			for range pairs {
				clients = append(clients, raw(t, a.addr, rawCaps), raw(t, p.addr, rawCaps))
			}
			for _, c := range clients {
				c.must("DO 1")
			}
			a.awaitReplica(t, plugin)
			for i, c := range clients {
				if i == 2*(round%5) {
					a.shutDown(t)
				}
				_ = c.l.Write(packet.AppendQuery(nil, c.caps, "INSERT INTO t VALUES (1)")) // a closed connection gives no OK
				time.Sleep(time.Duration(round%4) * 50 * time.Microsecond)                 // spreads the commits over the shutdown's first steps
			}
			for i, c := range clients {
				if answer, _, err := c.l.ReadPayload(packet.MaxLoginPacket); err == nil && answer[0] == packet.HeadOK {
					direct, proxied = direct+1-i%2, proxied+i%2
				}
			}
		})
	}
	t.Logf("%d shutdowns, %d commits each way: %d false OKs directly, %d through the proxy", rounds, rounds*pairs, direct, proxied)
	if proxied > 0 || direct == 0 {
		t.Error("want some directly, and none through the proxy")
	}
}

// TestMySQLCostOfConfirming alternates between a proxy that confirms commits and one that does not. A replica acknowledges each commit.
func TestMySQLCostOfConfirming(t *testing.T) {
	if !*long {
		t.Skip("a measurement: -long")
	}
	a, b := servers(t)
	b.exec(t, "SET GLOBAL rpl_semi_sync_replica_enabled=1")
	replicate(t, a, b)
	a.awaitReplica(t, "source")
	a.exec(t, "CREATE TABLE shop.t (id SERIAL); SET GLOBAL sync_binlog=1, GLOBAL innodb_flush_log_at_trx_commit=1")
	confirming, plain := newProxy(t, a.addr), newProxy(t, a.addr)
	plain.dir.setGroup(Group{Name: "main", Gate: plain.gate})
	const turns, turn = 40, 100 * time.Millisecond
	for _, writers := range []int{1, 16} {
		var clients [2][]*rawClient
		for i, p := range []*testProxy{plain, confirming} {
			for range writers {
				clients[i] = append(clients[i], raw(t, p.addr, rawCaps))
			}
		}
		var commits [2]atomic.Int64
		for i := range 2 * turns {
			var wg sync.WaitGroup
			end := time.Now().Add(turn)
			for _, c := range clients[i%2] {
				wg.Go(func() {
					for ; time.Now().Before(end); commits[i%2].Add(1) {
						c.must("INSERT INTO t VALUES (NULL)")
					}
				})
			}
			wg.Wait()
		}
		seconds := (turns * turn).Seconds()
		t.Logf("%d writers: %.0f commits a second without the question, %.0f with it", writers, float64(commits[0].Load())/seconds, float64(commits[1].Load())/seconds)
	}
}
