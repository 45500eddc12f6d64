package sqltext

import (
	"fmt"
	"strings"
	"testing"
)

func (k effectKind) String() string {
	return [...]string{"set", "capture", "once", "use", "dropdb", "temp", "droptable", "lock", "unlock", "unlockall",
		"tables", "global", "untables", "prepare", "deallocate", "pin", "insertid", "rename", "savepoint", "xastart", "xafinish"}[k]
}

func (c Class) String() string {
	return [...]string{"session", "read", "begin", "dml", "write"}[c]
}

// describe writes effects as "kind key=text; ...", statements apart by "|".
func describe(a *Analysis) string {
	parts := make([]string, 0, len(a.Effects))
	for _, effects := range a.Effects {
		var list []string
		for _, e := range effects {
			s := e.Kind.String()
			if e.Key != "" {
				s += " " + e.Key
			}
			if e.Text != "" && e.Kind != EffPin {
				s += " = " + e.Text
			}
			list = append(list, s)
		}
		parts = append(parts, strings.Join(list, "; "))
	}
	return strings.Join(parts, " | ")
}

func TestClassify(t *testing.T) {
	tests := []struct {
		sql     string
		class   Class
		effects string
	}{
		// reads
		{"select 1", ClassRead, ""},
		{"SELECT * FROM t WHERE a=1", ClassRead, ""},
		{" \t\n select 1 ; ", ClassRead, ""},
		{"-- c\nselect 1", ClassRead, ""},
		{"--1\nselect 1", ClassWrite, ""}, // not a comment: minus minus one
		{"# c\nselect 1", ClassRead, ""},
		{"/* c */ select /*+ MAX_EXECUTION_TIME(5) */ 1", ClassRead, ""},
		{"/*comment; delete from t*/select ';' , \"a;b\", `c;d`, 'it''s', 'a\\';b'", ClassRead, ""},
		{"(select 1) union (select 2)", ClassRead, ""},
		{"((select 1))", ClassRead, ""},
		{"select count(*), max(a), concat('x', now()), cast(a as char(10)), convert(b, decimal(10,2)) from t", ClassRead, ""},
		{"select * from t where a in (1,2) and (b=1 or c=2) and exists (select 1)", ClassRead, ""},
		{"select a from t use index (i) join u using (id) group by (a) having (a>1) order by (a) limit 1", ClassRead, ""},
		{"select row_number() over (partition by a order by b) from t", ClassRead, ""},
		{"select * from t for system_time as of timestamp '2020-01-01'", ClassRead, ""},
		{"select substring('abc' from 1 for 2)", ClassRead, ""},
		{"select * from t force index for join (i)", ClassRead, ""},
		{"with a as (select 1) select * from a", ClassRead, ""},
		{"with recursive a (n) as (select 1 union all select n+1 from a) select * from a", ClassRead, ""},
		{"values (1),(2)", ClassRead, ""},
		{"table t", ClassRead, ""},
		{"show tables", ClassRead, ""},
		{"desc t", ClassRead, ""},
		{"explain update t set a=1", ClassRead, ""},
		{"explain format=json select 1", ClassRead, ""},
		{"explain analyze select 1", ClassRead, ""},
		{"analyze format=json select 1", ClassRead, ""},
		{"help 'x'", ClassRead, ""},
		{"checksum table t", ClassRead, ""},
		{"do sleep(1)", ClassRead, ""},
		{"select known_pure(1)", ClassRead, ""},
		{"xa recover", ClassRead, ""},
		{"savepoint a", ClassRead, "savepoint"},
		{"select @a, @@sql_mode", ClassRead, ""},
		{"select last_insert_id()", ClassRead, ""},

		// reads that are more than that
		{"select * from t for update", ClassWrite, ""},
		{"select * from t where a=1 for share", ClassWrite, ""},
		{"select * from t lock in share mode", ClassWrite, ""},
		{"select 1 /*!99999 for update */", ClassWrite, ""},
		{"select 1 into outfile '/tmp/x'", ClassWrite, ""},
		{"select 1 into dumpfile '/tmp/x'", ClassWrite, ""},
		{"select 1, 2 into @a, @`B c`", ClassWrite, "capture @a; capture @b c"},
		{"select get_lock('l', 1)", ClassWrite, "lock l"},
		{"select get_lock(concat('l'), 1)", ClassWrite, "lock"},
		{"select release_lock('L')", ClassRead, "unlock l"},
		{"do release_all_locks()", ClassRead, "unlockall"},
		{"select nextval(s)", ClassWrite, ""},
		{"select next value for s", ClassWrite, ""},
		{"select s.nextval", ClassWrite, ""},
		{"select setval(s, 5)", ClassWrite, ""},
		{"select my_func(1)", ClassWrite, ""},
		{"select my_func (1)", ClassWrite, ""},
		{"select `my_func`(1)", ClassWrite, ""},
		{"select db.now(1)", ClassWrite, ""},
		{"select @a := 1, @B:=@a", ClassRead, "capture @a; capture @b"},
		{"do my_func(1)", ClassWrite, ""},
		{"explain analyze update t set a=1", ClassDML, ""},
		{"analyze update t set a=1", ClassDML, ""},
		{"analyze table t", ClassWrite, ""},
		{"with a as (select 1) update t set a=1", ClassDML, ""},
		{"with a as (select 1) delete from t", ClassDML, ""},
		{"with a as (select my_func()) select 1", ClassWrite, ""},
		{"/*!99999 select */ delete from t", ClassWrite, ""},
		{"/*M!100000 select 1 */", ClassRead, ""},
		{"select 'abc", ClassWrite, ""},
		{"select /* abc", ClassWrite, ""},
		{"select /*! 1", ClassWrite, ""},
		{"select `a", ClassWrite, ""},

		// transactions
		{"begin", ClassBegin, ""},
		{"BEGIN WORK", ClassBegin, ""},
		{"start transaction with consistent snapshot", ClassBegin, ""},
		{"start slave", ClassWrite, ""},
		{"begin not atomic insert into t values (1); end", ClassWrite, ""},
		{"commit", ClassSession, ""},
		{"rollback to savepoint a", ClassSession, ""},
		{"commit and chain", ClassBegin, ""},
		{"commit and no chain release", ClassSession, ""},
		{"xa start 'a'", ClassWrite, "xastart"},
		{"xa end 'a'", ClassWrite, ""},
		{"xa commit 'a'", ClassWrite, "xafinish"},

		// writes
		{"insert into t (a) values (1)", ClassDML, ""},
		{"insert into t select f(1)", ClassDML, ""},
		{"replace into t values (1)", ClassDML, ""},
		{"update t set a = a + 1", ClassDML, ""},
		{"update t set a = (@v := a)", ClassDML, "capture @v"},
		{"delete from t", ClassDML, ""},
		{"load data local infile 'x' into table t", ClassDML, ""},
		{"load data infile 'x' into table t (a, @b)", ClassDML, "capture @b"},
		{"call p(1, @out)", ClassWrite, "capture @out"},
		{"execute s", ClassWrite, ""},
		{"create table t (a int)", ClassWrite, ""},
		{"create temporary table if not exists T (a int)", ClassWrite, "temp .t"},
		{"create or replace temporary table d.`t` as select 1", ClassWrite, "temp d.t"},
		{"drop temporary table if exists a, d.b", ClassWrite, "droptable .a; droptable d.b"},
		{"drop table a", ClassWrite, "droptable .a"},
		{"drop database if exists D", ClassWrite, "dropdb D"},
		{"create procedure p() begin set names latin1; insert into t values (1); end", ClassWrite, ""},
		{"create definer=`a`@`b` trigger x before insert on t for each row begin set @a = 1; end", ClassWrite, ""},
		{"alter event e do begin set @a = 1; end", ClassWrite, ""},
		{"alter table t add (b int)", ClassWrite, ""},
		{"lock tables t write", ClassWrite, "tables"},
		{"unlock tables", ClassSession, "untables"},
		{"flush tables with read lock", ClassWrite, "global"},
		{"flush local table with read lock and disable checkpoint", ClassWrite, "global"},
		{"flush tables t, d.u with read lock", ClassWrite, "tables"},
		{"flush tables t for export", ClassWrite, "tables"},
		{"flush tables export", ClassWrite, ""},
		{"flush relay logs for channel c", ClassWrite, ""},
		{"flush logs", ClassWrite, ""},
		{"handler t open", ClassWrite, "pin"},
		{"truncate t", ClassWrite, ""},
		{"frobnicate the thing", ClassWrite, ""},
		{"l: loop set @a = 1; end loop", ClassWrite, ""},
		{"", ClassSession, ""},
		{";;", ClassSession, ""},
		{"/* nothing */", ClassSession, ""},
		{"-1", ClassWrite, ""},

		// session
		{"use shop", ClassSession, "use shop"},
		{"use `my``db`", ClassSession, "use my`db"},
		{"/*!40101 use shop */", ClassSession, "use shop"},
		{"kill 5", ClassSession, ""},
		{"prepare s from 'select 1'", ClassSession, "prepare s = PREPARE `s` FROM 'select 1'"},
		{"prepare s from @x", ClassSession, "pin s"},
		{"deallocate prepare S", ClassSession, "deallocate s"},
		{"drop prepare S", ClassSession, "deallocate s"},
		{"get diagnostics @a = number", ClassSession, "capture @a"},

		// SET
		{"set names utf8mb4", ClassSession, "set names = SET NAMES utf8mb4"},
		{"set names 'utf8' collate utf8_bin, @a=1", ClassSession, "set names = SET NAMES 'utf8' collate utf8_bin; set @a = SET @`a`=1"},
		{"/*!40101 set names utf8 */", ClassSession, "capture character_set_client; capture character_set_results; capture collation_connection"},
		{"set character set latin1", ClassSession, "set charset = SET CHARACTER SET latin1"},
		{"set autocommit=0", ClassSession, ""},
		{"set @@session.autocommit := 1", ClassSession, ""},
		{"set sql_mode=''", ClassSession, "set sql_mode = SET SESSION `sql_mode`=''"},
		{"SET SESSION Sql_Mode = 'ANSI', wait_timeout=-5", ClassSession, "set sql_mode = SET SESSION `sql_mode`='ANSI'; set wait_timeout = SET SESSION `wait_timeout`=-5"},
		{"set @@local.time_zone = '+00:00'", ClassSession, "set time_zone = SET SESSION `time_zone`='+00:00'"},
		{"set @OLD_SQL_MODE=@@SQL_MODE, sql_mode='x'", ClassSession, "capture @old_sql_mode; set sql_mode = SET SESSION `sql_mode`='x'"},
		{"set sql_mode=concat(@@sql_mode, ',ANSI')", ClassSession, "capture sql_mode"},
		{"set foreign_key_checks = default", ClassSession, "set foreign_key_checks = SET SESSION `foreign_key_checks`=default"},
		{"set @a = 'x', @`b c` := 0x10, @d = null", ClassSession, "set @a = SET @`a`='x'; set @b c = SET @`b c`=0x10; set @d = SET @`d`=null"},
		{"set @a = 'l\\'x'", ClassSession, "capture @a"},
		{"set @a = \"x\"", ClassSession, "capture @a"},
		{"set @a = 'ü'", ClassSession, "capture @a"},
		{"set @a = x'41'", ClassSession, "capture @a"},
		{"set @a = ?", ClassSession, "capture @a"},
		{"set @a = 1 + 2", ClassSession, "capture @a"},
		{"set @a = (select max(a) from t), @b = 2", ClassRead, "capture @a; set @b = SET @`b`=2"},
		{"set @a = my_func()", ClassWrite, "capture @a"},
		{"set @a = get_lock('x', 1), @b=2", ClassWrite, "lock x; capture @a; set @b = SET @`b`=2"},
		{"set timestamp = current_timestamp", ClassSession, "capture timestamp"},
		{"set last_insert_id = 7", ClassSession, "insertid = 7"},
		{"set insert_id = 7", ClassSession, "once insert_id = SET SESSION insert_id=7"},
		{"set global max_connections = 5", ClassWrite, ""},
		{"set global a = 5, b = 6", ClassWrite, ""},
		{"set @@global.a = 5, b = 6", ClassWrite, "set b = SET SESSION `b`=6"},
		{"set session transaction isolation level read committed", ClassSession, "set transaction isolation = SET SESSION TRANSACTION isolation level read committed"},
		{"set session transaction isolation level serializable, read only", ClassSession, "set transaction isolation access = SET SESSION TRANSACTION isolation level serializable, read only"},
		{"set transaction isolation level serializable", ClassSession, "once transaction isolation = SET TRANSACTION isolation level serializable"},
		{"set global transaction read only", ClassWrite, ""},
		{"SET gtid_next='automatic:blue'", ClassSession, "set gtid_next = SET SESSION `gtid_next`='automatic:blue'"},
		{"SET PATH 'sys'", ClassSession, "set path = SET SESSION `path`='sys'"},
		{"SET SESSION AUTHORIZATION clerk@localhost", ClassWrite, "pin"},
		{"set role r", ClassSession, "set role = SET ROLE r"},
		{"set password = 'x'", ClassWrite, ""},
		{"set default role r for u", ClassWrite, ""},
		{"set statement max_statement_time=1 for select 1", ClassRead, ""},
		{"set statement max_statement_time=1 for delete from t", ClassDML, ""},
		{"/*!40103 set time_zone='+00:00' */", ClassSession, "capture time_zone"},
		{"set x", ClassWrite, ""},
		{"set a.b = 5", ClassWrite, ""},

		// several
		{"select 1; select 2", ClassRead, ""},
		{"select 1; delete from t", ClassDML, ""},
		{"set names utf8; use db; select 1", ClassRead, "set names = SET NAMES utf8 | use db | "},
		{"select 1; set @a=1", ClassRead, " | set @a = SET @`a`=1"},
		{"set autocommit=0; select 1", ClassWrite, ""},
		{"begin; select 1; commit", ClassBegin, ""},
	}
	pure := map[string]bool{"KNOWN_PURE": true}
	for _, tt := range tests {
		t.Run(tt.sql, func(t *testing.T) {
			a := Classify([]byte(tt.sql), false, false, pure)
			if a.Class != tt.class {
				t.Errorf("class %v, want %v", a.Class, tt.class)
			}
			if got := describe(a); got != tt.effects {
				t.Errorf("effects\n got %s\nwant %s", got, tt.effects)
			}
		})
	}
}

func TestClassifyFacts(t *testing.T) {
	tests := []struct {
		sql               string
		ticket, ticketOff bool // needs a ticket with autocommit on, off
		repeatable        bool
		settled           bool
	}{
		{"select 1", false, true, true, true},
		{"set @a=1", false, false, true, true},
		{"set @a=(select 1)", false, true, true, true},
		{"use db", false, false, true, true},
		{"commit", false, false, true, true},
		{"begin", true, true, true, false},
		{"insert into t values (1)", true, true, false, true},
		{"insert into t values (1); insert into t values (2)", true, true, false, false},
		{"begin; insert into t values (1)", true, true, false, false},
		{"call p()", true, true, false, false},
		{"select * from t for update", true, true, false, false},
	}
	for _, tt := range tests {
		t.Run(tt.sql, func(t *testing.T) {
			a := Classify([]byte(tt.sql), false, false, nil)
			if got := [4]bool{a.NeedsTicket(true), a.NeedsTicket(false), a.Repeatable(), a.Settled()}; got != [4]bool{tt.ticket, tt.ticketOff, tt.repeatable, tt.settled} {
				t.Errorf("ticket, ticket with autocommit off, repeatable, settled = %v", got)
			}
		})
	}
}

func TestClassifyBackslash(t *testing.T) {
	sql := []byte(`select 'a\'; delete from t where 'b' = 'b'`)
	if got := Classify(sql, true, false, nil).Class; got != ClassDML {
		t.Errorf("with NO_BACKSLASH_ESCAPES the string ends at the second quote: class %v, want dml", got)
	}
	if got := Classify([]byte(`select 'a\' ; delete from t'`), false, false, nil).Class; got != ClassRead {
		t.Errorf("without it the string goes on: class %v, want read", got)
	}
}

func TestClassifyTruncated(t *testing.T) {
	if got := Classify([]byte("select 1"), false, true, nil).Class; got != ClassWrite {
		t.Errorf("a text whose end is not seen is %v, want write", got)
	}
}

func TestKill(t *testing.T) {
	tests := []struct {
		sql  string
		want string
	}{
		{"kill 123", "123 false"},
		{"KILL QUERY 123", "123 true"},
		{"kill /*!50000 query */ 4294967295", "4294967295 true"},
		{"kill hard connection 7;", "7 false"},
		{"kill soft query 7", "7 true"},
		{"kill query id 7", ""},
		{"kill user 'x'", ""},
		{"kill 99999999999", ""},
		{"kill 1; kill 2", ""},
		{"kill 1 + 1", ""},
		{"kill query connection_id ( );", "self true"},
		{"kill connection_id()-1", ""},
		{"kill connection_id(1)", ""},
		{"kill connection_id(); kill 2", ""},
		{"select 1", ""},
	}
	for _, tt := range tests {
		t.Run(tt.sql, func(t *testing.T) {
			got := ""
			if k := Classify([]byte(tt.sql), false, false, nil).Kill; k != nil && k.Self {
				got = fmt.Sprint("self ", k.Query)
			} else if k != nil {
				got = fmt.Sprintf("%d %v", k.ID, k.Query)
				if s := tt.sql[k.start:k.end]; s != fmt.Sprint(k.ID) {
					t.Errorf("the number is said to be at %q", s)
				}
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func FuzzClassify(f *testing.F) {
	for _, s := range []string{"select 1", "set @a:='x', b=2; use `c`", "/*! select */ delete", "kill query 5",
		"with a as (select f(1)) select @a := 1 into @b", "create temporary table a.b (c int)", "'\\", "/*M!1", "@@", "@`",
		"call p(@a); prepare s from 'x'", "set session transaction read only, isolation level x"} {
		f.Add([]byte(s), false)
	}
	f.Fuzz(func(t *testing.T, text []byte, noBackslash bool) {
		a := Classify(text, noBackslash, false, nil)
		if a.Effects != nil && len(a.Effects) > a.Count {
			t.Errorf("effects of %d statements, %d counted", len(a.Effects), a.Count)
		}
		if k := a.Kill; k != nil && (k.start < 0 || k.end > len(text) || k.start >= k.end) {
			t.Errorf("kill id at %d..%d of %d", k.start, k.end, len(text))
		}
		if len(text) > 0 && a.Class == ClassRead {
			// A write appended to a read makes a write, unless the read's last token was left open.
			more := append(append([]byte{}, text...), "\n;delete from t"...)
			if got := Classify(more, noBackslash, false, nil); got.Class < ClassDML {
				t.Errorf("%q is %v", more, got.Class)
			}
		}
	})
}

func BenchmarkClassify(b *testing.B) {
	text := []byte("SELECT c, k FROM sbtest1 WHERE id BETWEEN 4711 AND 4811 AND pad LIKE '%abc%' ORDER BY c LIMIT 10")
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		Classify(text, false, false, nil)
	}
}

func TestATableMayHaveTheNameOfACount(t *testing.T) {
	for text, reads := range map[string]bool{
		"SELECT FOUND_ROWS()": true, "SELECT row_count( /* none */ )": true,
		"CREATE TABLE found_rows(a INT)": false, "CREATE TABLE t (a INT, FOREIGN KEY (a) REFERENCES row_count (a))": false,
	} {
		if got := (Mode{}).Classify([]byte(text), false, nil).Reads&LeftCounts != 0; got != reads {
			t.Errorf("%s: reads a count: %v", text, got)
		}
	}
}
