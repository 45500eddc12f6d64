package digest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"
)

func shape(text string, mode Mode) string {
	buf := scratches.Get().(*scratch)
	defer scratches.Put(buf)
	return string(shapeOf(buf, []byte(text), mode))
}

func TestShapes(t *testing.T) {
	for want, texts := range map[string][]string{
		"select c from sbtest1 where id = ?": {
			"SELECT c FROM sbtest1 WHERE id=5", "select  c\nfrom sbtest1 where id = -5.5e-3;", "/* user 7 */ SELECT c FROM sbtest1 WHERE id = ? -- x",
			"SELECT c FROM sbtest1 WHERE id='a''b\\'' 'c' # d", `SELECT c FROM sbtest1 WHERE id="a"`, "SELECT c FROM sbtest1 WHERE id=0xFF",
			"SELECT c FROM sbtest1 WHERE id=x'ff'", "SELECT c FROM sbtest1 WHERE id=_utf8mb4'é\\''", "SELECT c FROM sbtest1 WHERE id=_binary 'a'",
			"SELECT c FROM sbtest1 WHERE id=.5", "SELECT c FROM sbtest1 WHERE id=NULL", "SELECT /*+ NO_ICP(t) */ c FROM sbtest1 /*!50000 WHERE id=true */",
		},
		"select * from t where a in (...)":          {"SELECT * FROM t WHERE a IN(1)", "SELECT * FROM t WHERE a IN (1, -2,'x', NULL)", "SELECT * FROM t WHERE a in (?,?)"},
		"select * from t where (a, b) in ((...))":   {"SELECT * FROM t WHERE (a,b) IN ((1,2))", "SELECT * FROM t WHERE (a,b) IN ((1,2),(3,4),(5,6))"},
		"insert into t values (...)":                {"INSERT INTO t VALUES(1)", "INSERT INTO t VALUES (1),(2),(3)", "INSERT INTO t VALUES (1,'a'),(2,NULL)"},
		"insert into t(a, b) values (?, now())":     {"INSERT INTO t(a,b) VALUES (1,NOW())", "INSERT INTO t(a,b) VALUES (1,NOW()), (2,NOW())"},
		"select field(id, ...), f(?), (?)":          {"SELECT FIELD(id,1,2), f(1), (1)", "SELECT FIELD(id,1,2,3,4), f(2), (3)"},
		"select count(*) from `A``b`.t1 limit ?, ?": {"SELECT COUNT(*) FROM `A``b` . t1 LIMIT 1,2"},
		"select a - ? where b is not null":          {"SELECT a-1 WHERE b IS NOT NULL"},
		"select a <= ?, b <=> ?, c ->> ?, @x := ?":  {"SELECT a<=1,b<=>2,c->>'$.a',@x:=3"},
		"create user ? @ ? identified by ?":         {"CREATE USER 'a'@'b' IDENTIFIED BY 'secret'"},
		"set @@session.x = ?; select ?":             {"SET @@session.x=1;SELECT 2;"},
		"":                                          {"", " ; ", "/* open"},

		// The end of a string is in doubt.
		"select ? …":                     {"SELECT 'O'Brien', 'D'Arcy'", "SELECT 'a' secret ' b', 'c", "SELECT '\x95\x5c', ' secret ', '\x95\x5c'"},
		"create function f() as …":       {"CREATE FUNCTION f() AS $$ secret $$"},
		"insert into big values (...) …": {"INSERT INTO big VALUES (1,'a')" + strings.Repeat(",(2,'bb')", 9000), "INSERT INTO big VALUES (1,2)" + strings.Repeat(",(3,4)", 9000)},
	} {
		for _, text := range texts {
			if got := shape(text, Mode{}); got != want {
				t.Errorf("%.80q has the shape %.80q, want %q", text, got, want)
			}
		}
	}
}

func TestModes(t *testing.T) {
	for _, test := range []struct {
		mode       Mode
		text, want string
	}{
		{Mode{NoBackslash: true}, `SELECT 'C:\', ' secret ', 'D:\'`, "select ?, ?, ?"},
		{Mode{AnsiQuotes: true}, `SELECT "A" FROM "t" WHERE b='c'`, `select "A" from "t" where b = ?`},
		{Mode{AnsiQuotes: true}, `SET sql_mode=''; SELECT "secret"`, `set sql_mode = ?; select ?`},
		{Mode{Truncated: true}, `UPDATE t SET a='b', c='secr`, "update t set a = ?, c = ? …"},
	} {
		if got := shape(test.text, test.mode); got != test.want {
			t.Errorf("%q with %+v has the shape %q, want %q", test.text, test.mode, got, test.want)
		}
	}
}

// TestValuesDoNotShow: whatever the values are, and however many, a statement keeps its shape.
func TestValuesDoNotShow(t *testing.T) {
	r := rand.New(rand.NewPCG(30, 6))
	parts := []string{"secret", "''", `\'`, `\\`, `"`, "`", "/*", "*/", "-- ", "#", "\n", ";", "(", ")", ",", "é", " ", "7"}
	value := func() string {
		if r.IntN(3) == 0 {
			return fmt.Sprint(r.NormFloat64() * 1e25)
		}
		text := "'"
		for range r.IntN(8) {
			text += parts[r.IntN(len(parts))]
		}
		return text + "'"
	}
	for range 5000 {
		values := value()
		for range r.IntN(20) {
			values += "," + value()
		}
		text := fmt.Sprintf("UPDATE t SET a=%s WHERE b IN (%s) AND c<%s", value(), values, value())
		if got := shape(text, Mode{}); got != "update t set a = ? where b in (...) and c < ?" {
			t.Fatalf("%q has the shape %q", text, got)
		}
	}
}

func FuzzShape(f *testing.F) {
	for _, seed := range []string{"SELECT 'a', `b` FROM t WHERE c IN (1,2)", "((1),(2))", "/*!5 */*/", "a.1 -.e+", "'\x95\\'", "(?,(?,?),(?)", strings.Repeat("(", 40) + ")"} {
		f.Add([]byte(seed), byte(0))
	}
	table := NewTable()
	f.Fuzz(func(t *testing.T, text []byte, m byte) {
		st := table.Find("g", text, Mode{NoBackslash: m&1 != 0, AnsiQuotes: m&2 != 0, Truncated: m&4 != 0})
		if !utf8.ValidString(st.Text) || strings.ContainsAny(st.Text, "\n\r\x00\x1b") || len(st.Text) > shownHead+shownTail+8 {
			t.Errorf("%q is shown as %q", text, st.Text)
		}
	})
}
