package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestMySQLWarningCountAtInitDB: the OK repeats the count of the client's previous statement, wherever that has run.
func TestMySQLWarningCountAtInitDB(t *testing.T) {
	q := newSequencer(t)
	for _, statements := range []string{
		"SELECT @b:=COUNT(*) FROM items",
		"SELECT name+0 FROM items",
		"SELECT name+0 FROM items ; SHOW WARNINGS",
		"SELECT id FROM items ; SELECT FOUND_ROWS()",
		"SET sql_mode=CONCAT(@@sql_mode,',PIPES_AS_CONCAT')",
		"SET time_zone='nowhere'",
		"DO 1/0 ; init_db nowhere ; init_db nowhere",
		"DO 1/0 ; ping",
		"DO 1/0 ; reset",
		"execute SELECT ?/0 <- 1 ; close",
		"BEGIN ; DO 1/0, (SELECT id FROM items)",
	} {
		rounds := []round{{client: strings.Split(statements, " ; ")}, {client: []string{"init_db annex"}}, {client: []string{"init_db shop"}}}
		for _, caps := range []uint32{poolCaps, poolCaps &^ packet.CapDeprecateEOF} {
			if d := q.differs(t, rounds, caps); d != "" {
				t.Error(d)
			}
		}
	}
}
