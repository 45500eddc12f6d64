package mysql

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

// listLocks prepares a server as zeroagent init does, for the host group's account repl.
func (s *mariadb) listLocks(t *testing.T) {
	t.Helper()
	if !onMySQL(t) {
		s.exec(t, "INSTALL SONAME 'metadata_lock_info'")
		t.Cleanup(func() { s.exec(t, "UNINSTALL SONAME 'metadata_lock_info'") })
		return
	}
	for _, what := range []string{"(OWNER_THREAD_ID) ON performance_schema.metadata_locks", "(THREAD_ID, VARIABLE_NAME) ON performance_schema.user_variables_by_thread"} {
		s.exec(t, "SET sql_log_bin=0; GRANT SELECT "+what+" TO repl; SET sql_log_bin=1")
		t.Cleanup(func() { s.exec(t, "SET sql_log_bin=0; REVOKE SELECT "+what+" FROM repl; SET sql_log_bin=1") })
	}
}

// plainClient logs in with an account that has only the privileges of zeroctl user add.
func plainClient(t *testing.T, address string) sequenceClient {
	c, _ := logInWith(t, address, inShop)
	return sequenceClient{c, map[string]uint32{}}
}

// plainRivalry returns a proxy with the pool and the read split for plainClient.
func plainRivalry(t *testing.T) *rivalry {
	a, b := splitServers(t)
	a.exec(t, `SET GLOBAL binlog_format=ROW; CREATE USER plain IDENTIFIED BY 'app-password'; GRANT ALL ON shop.* TO plain;
		CREATE DATABASE zero_checks; GRANT EXECUTE ON zero_checks.* TO plain; `+initsProcedure(t))
	p := splitProxy(t, a, b, func(cfg *Config) { cfg.SweepInterval = time.Hour })
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true, UnpinAfterRoutines: true})
	return newRivalry(p, a, b, 2)
}

// keeps tries to take a client's connection, and reports whether its session is pinned.
func (r *rivalry) keeps(c sequenceClient) bool {
	_, kept, err := r.take(c.address(), true)
	if err != nil {
		c.t.Fatal(err)
	}
	return kept
}

// fromReplica repeats a read of the table here until the replica serves it, and returns that answer.
func (p *testProxy) fromReplica(c sequenceClient, read string) (answer string) {
	c.t.Helper()
	testkit.Patience(time.Minute).Await(c.t, "the replica serves "+read, func(context.Context) error {
		p.sweepRouters(false)
		if answer = c.do(read); !strings.Contains(answer, "replica") {
			c.must(backend.ClearWarnings) // a read that warns on the primary would keep the session there
			report, _ := p.Reads("main")
			return fmt.Errorf("the answer is %s, and the reads went to %+v", answer, report)
		}
		return nil
	})
	return answer
}

func TestMySQLUnpin(t *testing.T) { TestUnpin(t) }

// TestUnpin: a session gives its connection back after a routine, unless that has left something which cannot move. Either
// way the session keeps what a direct one has, and another client gets none of it.
func TestUnpin(t *testing.T) {
	t.Parallel()
	r := plainRivalry(t)
	a := r.primary
	a.exec(t, `CREATE PROCEDURE shop.idles() SELECT 1; CREATE FUNCTION shop.plus(x INT) RETURNS INT DETERMINISTIC RETURN x+1;
		CREATE FUNCTION shop.grabs() RETURNS INT DETERMINISTIC RETURN GET_LOCK('l',0); CREATE TABLE shop.notes (v TEXT);
		CREATE ROLE clerk; GRANT clerk TO plain`)
	t.Cleanup(func() { a.exec(t, "DROP ROLE clerk") })
	staysUnlisted := func(t *testing.T) {
		c := plainClient(t, r.addr)
		defer r.leave(c.rawClient)
		c.must("DO grabs()")
		if !r.keeps(c) || c.value("SELECT RELEASE_LOCK('l')") != "1" {
			t.Error("the session has lost its connection or its lock")
		}
	}
	t.Run("a server that lists no locks", staysUnlisted)
	a.listLocks(t)
	if onMySQL(t) {
		const instrument = "UPDATE performance_schema.setup_instruments SET ENABLED='%s' WHERE NAME='wait/lock/metadata/sql/mdl'"
		a.exec(t, fmt.Sprintf(instrument, "NO"))
		t.Run("the instrument is off", staysUnlisted)
		a.exec(t, fmt.Sprintf(instrument, "YES"))
	}

	const table, fails, ignores = "CREATE TEMPORARY TABLE w (n INT)", "; SIGNAL SQLSTATE '45000'", "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; "
	const unlock, rows = "SELECT RELEASE_LOCK('l')", "SELECT COUNT(*) FROM w"
	for _, tt := range []struct {
		script, body, look string // body is that of p(); "maria:" marks a script that MySQL lacks
		pinned             bool
	}{
		{"CALL idles()", "", "SELECT ROW_COUNT()", false},
		{"CALL idles()|INSERT notes VALUES (1),(2)", "SELECT ROW_COUNT()", "CALL p()", onMySQL(t)},
		{"CALL p()", "SELECT ROW_COUNT(); INSERT notes VALUES (1),(2)", "CALL p()", onMySQL(t)},
		{"CALL p()|DO 0", "INSERT notes VALUES (1),(2)", "DO 1", false},
		{"SELECT plus(1)", "", "SHOW WARNINGS", false},
		{"SET autocommit=0|CALL idles()|COMMIT", "", "SET TRANSACTION READ ONLY", false},
		{"INSERT notes VALUES ('about connection_id()') /* connection_id() */", "", "DO 1", false},
		{"DO connection_id ()", "", "DO 1", true},
		{"PREPARE q FROM 'DO connection_id()'|EXECUTE q", "", "DO 1", true},
		{"CALL p()", "SET @v=7, time_zone='+07:00', foreign_key_checks=0; SELECT 8 INTO @w", "SELECT @v, @w, @@time_zone, @@foreign_key_checks", false},
		{"CALL p()", "SET @v=7" + fails, "SELECT @v", false},
		{"CALL p()", "SET character_set_results=latin1" + fails, "SELECT 'é'", false},
		{"CALL p()", "SET timestamp=1000000000", "SELECT YEAR(NOW())=2001", false},
		{"SET SESSION TRANSACTION READ ONLY|CALL p()", "SET SESSION TRANSACTION READ WRITE", "DELETE FROM notes WHERE 0", false},
		{"maria:EXECUTE IMMEDIATE 'SET ROLE clerk'", "", "SELECT CURRENT_ROLE()", false},
		{"CALL p()", "SET insert_id=9", "SELECT @@insert_id", true},
		{"CALL p()", "SET sql_log_bin=0", "SELECT @@sql_log_bin", true},
		{"CALL p()", "SET binlog_format=MIXED", "SELECT @@binlog_format", true},
		{"CALL p()", "SET profiling=1", "SELECT @@profiling", true},
		{"CALL p()", "SET TRANSACTION READ ONLY", "DELETE FROM notes WHERE 0", true},
		{"SET autocommit=0|CALL p()", "SAVEPOINT s", "RELEASE SAVEPOINT s", true},
		{"SET sql_select_limit=1|CALL p()", table, rows, true},
		{"CALL p()", table, rows, true},
		{"CALL p()", table + " SELECT 1 n", rows, true},
		{"CALL p()", table + "; FLUSH LOCAL STATUS", rows, true},
		{"CALL p()", table + fails, rows, true},
		{"CALL p()", table + "; DROP TEMPORARY TABLE w", rows, false},
		{"CALL p()|DROP TEMPORARY TABLE w", table, rows, false},
		{"maria:CALL p()", "CREATE TEMPORARY SEQUENCE w", rows, true},
		{"SELECT grabs()", "", unlock, true},
		{"CALL p()", "DO grabs()" + fails, unlock, true},
		{"SELECT grabs()|" + unlock, "", unlock, false},
		{"CALL p()", "DO grabs(), RELEASE_LOCK('l')", unlock, false},
		{"maria:EXECUTE IMMEDIATE 'LOCK TABLES notes READ'", "", "DELETE FROM regs WHERE 0", true},
		{"maria:EXECUTE IMMEDIATE 'HANDLER regs OPEN'", "", "HANDLER regs READ FIRST", true},
		{"HANDLER regs OPEN|CALL idles()", "", "HANDLER regs READ FIRST", true},
		{"CALL p()", "PREPARE q FROM 'SELECT 7'", "EXECUTE q", true},
		{"CALL p()", ignores + "DEALLOCATE PREPARE q; PREPARE q FROM 'SELECT 7'", "EXECUTE q", true},
		{"PREPARE q FROM 'SELECT 6'|CALL p()", "DEALLOCATE PREPARE q; PREPARE q FROM 'SELECT 7'", "EXECUTE q", true},
		{"CALL p()", "PREPARE q FROM 'DO 7'; EXECUTE q; DEALLOCATE PREPARE q", "EXECUTE q", false},
		{"PREPARE q FROM 'SELECT 6'|EXECUTE q", "", "EXECUTE q", false},
	} {
		script, mariaDB := strings.CutPrefix(tt.script, "maria:")
		if mariaDB && onMySQL(t) {
			continue
		}
		t.Run(script+" "+tt.body, func(t *testing.T) {
			if tt.body != "" {
				a.exec(t, "CREATE OR REPLACE PROCEDURE shop.p() BEGIN "+tt.body+"; END")
			}
			play := func(address string, pause func(sequenceClient)) (answers string) {
				c := plainClient(t, address)
				for text := range strings.SplitSeq(script, "|") {
					answers += c.do(text) + "\n"
					pause(c)
				}
				rival := plainClient(t, address)
				answers += rival.do("DO 1") + rival.do(tt.look) + "\n" + c.do(tt.look)
				for _, c := range []sequenceClient{c, rival} {
					c.do("reset")
					r.leave(c.rawClient)
				}
				return answers
			}
			var pinned bool
			want, got := play(a.addr, func(sequenceClient) {}), play(r.addr, func(c sequenceClient) { pinned = r.keeps(c) })
			if got != want || pinned != tt.pinned {
				t.Errorf("pinned: %v, want %v; answers:\n%s\nbut directly:\n%s", pinned, tt.pinned, got, want)
			}
		})
	}
	t.Run("without the key", func(t *testing.T) {
		c := newSequenceClient(t, r.addr, poolCaps)
		defer r.leave(c.rawClient)
		c.must("DO plus(1)")
		if !r.keeps(c) {
			t.Error("the session is not pinned")
		}
	})
	t.Run("FLUSH STATUS hides no table", func(t *testing.T) {
		r.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", UnpinAfterRoutines: true})
		a.exec(t, "CREATE OR REPLACE PROCEDURE shop.p() "+table)
		for _, own := range []bool{true, false} { // MySQL resets the counters of all sessions
			c := newSequenceClient(t, r.addr, poolCaps)
			c.must("CALL p()")
			if own {
				c.must("FLUSH LOCAL STATUS")
			} else {
				a.exec(t, "FLUSH LOCAL STATUS")
			}
			if !r.keeps(c) {
				t.Errorf("the session has lost its connection; its own FLUSH: %v", own)
			}
			r.leave(c.rawClient)
		}
	})
	t.Run("warnings outlast a routine", func(t *testing.T) {
		onlyMariaDB(t, "warnings that outlast a statement")
		c := plainClient(t, r.addr)
		defer r.leave(c.rawClient)
		c.do("SELECT missing")
		c.do("CALL idles()")
		r.keeps(c)
		wantIn(t, c.do("SHOW WARNINGS"), "1054")
		if r.keeps(c) {
			t.Error("the session stays pinned")
		}
	})
	t.Run("reads return to the replica", func(t *testing.T) {
		p := splitProxy(t, a, r.replica)
		p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true, UnpinAfterRoutines: true})
		c := plainClient(t, p.addr)
		for _, text := range []string{"SET NAMES latin1", "CALL idles()", "SELECT plus(1)", "INSERT notes VALUES ('connection_id()')"} {
			c.do(text)
			p.fromReplica(c, "execute SELECT name FROM here WHERE pause>=? <- 0")
		}
	})
	for name, pooled := range map[string]bool{"a failover with a pool": true, "a failover with replay": false} {
		t.Run(name, func(t *testing.T) {
			a.exec(t, "CREATE OR REPLACE PROCEDURE shop.p() SELECT 7 INTO @v")
			p := &rivalry{testProxy: splitProxy(t, a, r.replica)}
			p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", Replay: !pooled, UnpinAfterRoutines: pooled})
			if pooled {
				p.pooled(PoolLimits{Max: 2})
			}
			harmless, holder := plainClient(t, p.addr), plainClient(t, p.addr)
			harmless.must("CALL p()")
			holder.must("DO grabs()")
			for _, c := range []sequenceClient{harmless, holder} {
				patiently(t, "the idle session is examined", func() (done bool) {
					return p.whenIdle(c.address(), func(s *session) {
						done = !s.inspector().MayUnpin() && (c.id == holder.id || !pooled || s.ctl.backend == s.borrower.kept)
					}) == nil && done
				})
			}
			a.killUser(t)
			p.moveTo(t, r.replica.addr)
			if got := harmless.value("SELECT ROW_COUNT()") + harmless.value("SELECT CONCAT(' ',@v,' ',name) FROM here"); got != "1 7 replica" {
				t.Errorf("after the failover: %s", got)
			}
			if got := holder.do("DO 1"); !strings.HasPrefix(got, "error 1927") {
				t.Errorf("a session that has lost its lock gets %s", got)
			}
		})
	}
}
