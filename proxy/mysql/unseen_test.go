package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// TestUnseen: which statements may do more to the session than their text shows.
func TestUnseen(t *testing.T) {
	for sql, want := range map[string]string{
		"call p()":                                        "procedure p",
		"CALL `shop`.`make basket`(@a, 5)":                "procedure make basket",
		"call known_pure(1)":                              "",
		"execute p using @a":                              "EXECUTE",
		"execute immediate 'set @a=1'":                    "EXECUTE",
		"begin not atomic set @a=1; end":                  "a compound statement",
		"if 1 then set @a=1; end if":                      "a compound statement",
		"l: loop leave l; end loop":                       "a compound statement",
		"select f(1)":                                     "function f",
		"select shop.f (1), g(2)":                         "function f",
		"select shop.known_pure(1), `known_pure`()":       "",
		"set @a = f(1)":                                   "function f",
		"do f(1)":                                         "function f",
		"insert into t (a) values (f(1))":                 "function f",
		"insert t(a) select `f`(b) from u":                "function f",
		"replace into t set a = f(1)":                     "function f",
		"update t set a = shop.f(a)":                      "function f",
		"delete from t where f(a)":                        "function f",
		"with a as (select f()) select * from a":          "function f",
		"create table t as select f(1) a":                 "function f",
		"create temporary table t (a int) select f(1)":    "function f",
		"select 1; call p()":                              "procedure p",
		"set statement max_statement_time=5 for call p()": "procedure p",

		// What ordinary sessions send.
		"insert into t (g) values (ST_GeometryCollectionFromText('x')), (PointFromWKB(1))": "",
		"select * from (with recursive a (n) as (select 1) select n from a) as b":          "",
		"select setval(s, 5), nextval(s)":                                                  "",
		"begin":                                                                            "", "begin work": "", "commit": "", "start transaction": "",
		"insert into t(a, b) values (1, now(6)), (default, 'f(1)')":                          "",
		"insert ignore into `shop`.`t` (`a`) values (1) on duplicate key update a=values(a)": "",
		"insert low_priority t partition (p0) (a) values row(1, 2)":                          "",
		"insert into t (a) values (1) as new (b) on duplicate key update a=new.b":            "",
		"replace t (a) values (1)":                  "",
		"insert into t () values () returning (id)": "",
		"update t use index (i) set a = (select max(b) from u), c = if(a in (1,2), 3, 4)":                    "",
		"delete from t partition (p0) where (a, b) in ((1,2)) and not (c) limit 1":                           "",
		"load data local infile 'x' into table t character set utf8mb4 ignore 1 lines (a, b)":                "",
		"select sql_calc_found_rows (1), cast(a as decimal(5,2)), convert(a, char(5)) from t":                "",
		"select * from t join u using (id) left join v on (a=b) where match (a) against ('x')":               "",
		"select * from (select 1) as d (a) where interval(1, 2) and date_add(now(), interval (1) day)":       "",
		"select * from json_table('[]', '$[*]' columns (a int path '$', b varchar(9) path '$')) as j":        "",
		"select sum(a) over (partition by b order by c), rank() over w from t window w as (order by a)":      "",
		"create table t (a int(11), b varchar(9), key k (a), constraint c foreign key (a) references u(id))": "",
		"create table t (a bit(1) default (f())) engine=innodb":                                              "",
		"create procedure p() call q()":              "",
		"create function g() returns int return f()": "",
		"create index i on t (a)":                    "", "alter table t add key k (a)": "", "grant select (a), update (b) on t to u": "",
		"drop table t": "", "truncate table t": "", "analyze table t": "", "prepare s from 'call p()'": "",
	} {
		if got := sqltext.Classify([]byte(sql), false, false, sqltext.FunctionSet("KNOWN_PURE")).Unseen; got != want {
			t.Errorf("%s: %q, want %q", sql, got, want)
		}
	}
}

// TestUnseenStateIsNotMoved: a session whose routine made what cannot be moved is closed when it needs another server.
// Moved, it would write into the permanent table what is meant for the temporary one.
func TestUnseenStateIsNotMoved(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "SET GLOBAL log_bin_trust_function_creators=1; CREATE OR REPLACE TABLE shop.basket (n INT); INSERT INTO shop.basket VALUES (0)")
		for _, routine := range []string{
			"PROCEDURE shop.mk() CREATE TEMPORARY TABLE basket (n INT)",
			"PROCEDURE shop.mk_and_fail() BEGIN CREATE TEMPORARY TABLE basket (n INT); SIGNAL SQLSTATE '45000'; END",
			"PROCEDURE shop.locks() DO GET_LOCK('unseen', 1)",
			"FUNCTION shop.fmk() RETURNS INT BEGIN CREATE TEMPORARY TABLE basket (n INT); RETURN 1; END",
		} {
			s.exec(t, "CREATE OR REPLACE "+routine)
		}
	}
	p := newProxy(t, a.addr)
	for _, query := range []string{"CREATE TEMPORARY TABLE basket (n INT)", "CALL mk()", "CALL mk_and_fail()", "CALL locks()", "SELECT fmk()",
		"SET @x = fmk()", "UPDATE basket SET n = fmk()", "EXECUTE IMMEDIATE 'CREATE TEMPORARY TABLE basket (n INT)'",
		"BEGIN NOT ATOMIC CREATE TEMPORARY TABLE basket (n INT); END"} {
		for _, binary := range []bool{false, true} {
			name := query
			if binary {
				name += ", prepared"
			}
			if binary && strings.HasPrefix(query, "EXECUTE") {
				continue // the server prepares none
			}
			t.Run(name, func(t *testing.T) {
				p.moveTo(t, a.addr)
				c := raw(t, p.addr, rawCaps&^packet.CapNoSchema)
				run := func() {
					if !binary {
						c.query(query)
						return
					}
					c.send(packet.ComStmtPrepare, []byte(dialect(t, query)[0])...)
					c.answerTo(packet.ComStmtPrepare)
					c.execute(prepared.LatestID, 0)
				}
				run()
				c.send(packet.ComResetConnection)
				c.mustOK(packet.ParseOK(c.packet()))
				p.moveTo(t, b.addr)
				c.must("INSERT INTO basket VALUES (1)") // a reset session has nothing left
				p.moveTo(t, a.addr)
				run()
				p.moveTo(t, b.addr)
				b.exec(t, "TRUNCATE shop.basket")
				r := c.query("INSERT INTO basket VALUES (2)")
				if r.err == nil || r.err.Code != packet.CodeConnectionKilled || r.err.State != packet.StateConnectionFailure {
					t.Errorf("after the switch: %+v", r)
				}
				if n := b.scalar(t, "SELECT COUNT(*) FROM shop.basket"); n != "0" {
					t.Errorf("%s rows went into the permanent table", n)
				}
			})
		}
	}
}
