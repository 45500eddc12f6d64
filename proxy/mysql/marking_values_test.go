package mysql

import (
	"strings"
	"testing"
)

// values compares what a session reads after a failure with what it reads on the server itself. "cut" breaks the connection
// before the next commit, "lose" drops that commit's OK, and "move" is a switchover.
func (r outcomeRig) values() {
	r.a.exec(r.t, `CREATE TABLE shop.five (i INT); INSERT shop.five VALUES (1),(2),(3),(4),(5); CREATE TABLE shop.numbered (n INT);
		CREATE TRIGGER shop.numbers BEFORE INSERT ON shop.numbered FOR EACH ROW SET NEW.n=(@s:=@s+1)`)
	const (
		calc    = "SELECT SQL_CALC_FOUND_ROWS i FROM five LIMIT 2|"
		found   = "SELECT FOUND_ROWS()"
		number  = "INSERT numbered VALUES (0)|"
		numbers = "SELECT n,@s FROM numbered ORDER BY n"
		lastID  = "SELECT n,ROW_COUNT() FROM paid WHERE id=LAST_INSERT_ID()"
		stored  = "SELECT n FROM paid ORDER BY id"
	)
	for _, tt := range []struct{ script, closed string }{
		{script: "SELECT i FROM five|BEGIN|INSERT paid VALUES (1,FOUND_ROWS())|cut|COMMIT|" + stored},
		{script: "SELECT i FROM five|cut|" + pay + "|" + found},
		{script: "SELECT i FROM five|SET @a=1+1|BEGIN|" + found},
		{script: "SELECT i FROM five|move|BEGIN; " + found},
		{script: calc + pay + "|" + found},
		{script: calc + "SET @a=1|move|BEGIN|" + pay + "|" + found},
		{script: calc + "move|SHOW FULL COLUMNS FROM paid|" + found},
		{script: calc + "move|INSERT paid (n) SELECT i FROM five LIMIT 3|" + found},
		{script: calc + "move|" + pay + ",(2)|UPDATE paid SET n=7|" + found},
		{calc + "BEGIN|INSERT paid (n) VALUES (FOUND_ROWS())|cut|COMMIT", "FOUND_ROWS() is lost"},
		{calc + "move|SET @a=IF(1,0,(SELECT MAX(i) FROM five))|" + found, "FOUND_ROWS() is lost"},
		{"SELECT i FROM five LIMIT 1,2|move|BEGIN|" + found, "FOUND_ROWS() is lost"},

		{script: "SET @s=0|" + number + "BEGIN|" + number + "cut|COMMIT|" + numbers},
		{script: "SET @s=0|" + number + "cut|" + number + numbers},
		{script: "SET @s=0,autocommit=0|" + number + "COMMIT|" + number + "cut|COMMIT|" + numbers},
		{script: "SET @s=0|BEGIN|" + number + "ROLLBACK|BEGIN|" + number + "cut|COMMIT|" + numbers},
		{script: "SET @s=0|BEGIN|" + number + "BEGIN|" + number + "cut|COMMIT|" + numbers},
		{script: "SET @s='é',@n=NULL,@f=1.5e0|BEGIN|" + pay + "|lose|COMMIT|SELECT @s,@n,@f"},
		{"SET @s=0|BEGIN|" + number + "lose|COMMIT|" + numbers, "@s could not be read"},
		{"SET @s=0|lose|" + number + numbers, "@s could not be read"},
		{"SET @s=0,@long=REPEAT('x',20000)|lose|" + number + numbers, "a trigger may have changed"},
		{"SET @s=0,@long=REPEAT('x',20000)|" + number + "BEGIN|" + number + "cut|COMMIT", "a trigger may have changed"},

		{script: "lose|" + pay + ",(2)|" + lastID},
		{script: pay + "|lose|INSERT paid VALUES (-5,2)|" + lastID},
		{script: "BEGIN|" + pay + "|INSERT paid VALUES (1,2)|lose|COMMIT|" + lastID},
		{script: pay + "|lose|UPDATE paid SET n=LAST_INSERT_ID(70)|SELECT LAST_INSERT_ID()"},
		{"BEGIN|" + pay + "|COMMIT|move|GET DIAGNOSTICS @n=NUMBER|GET DIAGNOSTICS @r=ROW_COUNT", "ROW_COUNT() of its previous statement is lost"},
		{script: "lose|DELETE FROM paid|SELECT ROW_COUNT()"},
		{script: "lose|" + pay + "|SHOW WARNINGS"},
		{"lose|INSERT IGNORE paid (n) VALUES ('x')|SHOW WARNINGS", r.a.proc.Pick("warnings of its previous statement are lost", "")},
		{script: pay + "|BEGIN|INSERT paid VALUES (-1,LAST_INSERT_ID())|cut|COMMIT|SELECT MAX(n)-MAX(id) FROM paid"},
	} {
		r.run(tt.script, func(t *testing.T, r outcomeRig) {
			steps, direct := strings.Split(tt.script, "|"), raw(t, r.a.addr, markingCaps)
			direct.must("DELETE FROM numbered")
			want := direct.play(steps, func(string) {})
			direct.must("ROLLBACK")
			r.a.exec(t, "DELETE FROM shop.paid; DELETE FROM shop.numbered")
			sameOrClosed(t, r.c.play(steps, func(event string) {
				if event == "move" {
					r.moveTo(t, r.link.addr)
					r.historyIs("whole")
				} else {
					r.link.play(map[string]linkFault{"cut": lostCommit, "lose": lostOK}[event])
				}
			}), want, tt.closed)
		})
	}
}
