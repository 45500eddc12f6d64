package sqltext

import (
	"strings"
	"testing"
)

// plainReads maps a text to its tables, or to "no".
var plainReads = map[string]string{
	"SELECT a FROM t WHERE b IN (1,2) ORDER BY a, b":                                "t",
	"select * from d.t x, `u` left join v on v.a=f.b, (w, y) where 1;":              "d.t `u` v w y",
	"SELECT (SELECT 1 FROM a), EXTRACT(YEAR FROM c) FROM (SELECT 1, k FROM b) s, e": "a b e",
	"WITH c AS (SELECT 1 FROM a) SELECT * FROM c UNION SELECT 1, z FROM b":          "a c b",
	"SELECT * FROM a USE INDEX FOR ORDER BY (i), b":                                 "a b",
	"SELECT user, UNIX_TIMESTAMP(at) FROM a GROUP BY x, y":                          "a",
	"SELECT 1 FROM DUAL":                            "",
	"SELECT * FROM t FOR UPDATE":                    "no",
	"SELECT * FROM t LOCK IN SHARE MODE":            "no",
	"SELECT IS_FREE_LOCK('a') FROM t":               "no",
	"SELECT * FROM t WHERE at <= now()":             "no",
	"SELECT * FROM t WHERE at <= unix_timestamp()":  "no",
	"SELECT @a FROM t":                              "no",
	"SELECT @@read_only FROM t":                     "no",
	"SELECT f(a) FROM t":                            "no",
	`SELECT "f"(a) FROM t`:                          "no",
	"SELECT * FROM `INFORMATION_SCHEMA`.tables":     "no",
	"SELECT * FROM t, mysql.user":                   "no",
	"SELECT SQL_CALC_FOUND_ROWS a FROM t":           "no",
	"SELECT a FROM t /*!99999 , u */":               "no",
	"SELECT a FROM t; SELECT 1":                     "no",
	"SELECT '\xbf\\', GET_LOCK(1,1), ' FROM t -- '": "no",
	"SELECT a FROM /*! d */ . t":                    "no",
	"SHOW TABLES":                                   "no",
	"EXPLAIN SELECT a FROM t":                       "no",
}

func TestPlainRead(t *testing.T) {
	for text, want := range plainReads {
		got := "no"
		if read, ok := PlainRead([]byte(text), Classify([]byte(text), false, false, nil), false); ok {
			got = strings.Join(read.Tables, " ")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// FuzzPlainRead: a table's name goes into a statement of the proxy's, so it must be a name and nothing more.
func FuzzPlainRead(f *testing.F) {
	for text := range plainReads {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		read, _ := PlainRead([]byte(text), Classify([]byte(text), false, false, nil), false)
		for _, table := range read.Tables {
			l, tokens := lexer{text: []byte(table)}, 0
			for tok := l.next(); tok.kind != tokEnd; tok = l.next() {
				if tokens++; tokens > 3 || tok.kind == tokSemicolon {
					t.Fatalf("%q has the table %q", text, table)
				}
			}
		}
	})
}
