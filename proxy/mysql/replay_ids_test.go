package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// replayMakesNoTwin loses an INSERT whose id the server would not generate again. A replay thus succeeds only if it forces the id.
func replayMakesNoTwin(t *testing.T, r *replayRig) {
	const twins = "PRIMARY KEY (id, who)"
	r.server.exec(t, "CREATE DATABASE annex; GRANT INSERT ON annex.* TO teller")
	for _, tt := range []struct {
		table, keys, before, named string
		forced                     bool
	}{
		{"shop.ids1", twins, "DO 1", "ids1", false},
		{"shop.ids2", "KEY (id), PRIMARY KEY (who)", "DO 1", "ids2", false},
		{"shop.ids3", twins + ", UNIQUE (id)", "DO 1", "ids3", true},
		{"shop.ids4", twins + ", UNIQUE (id)", "SET unique_checks=0", "ids4", false},
		{"annex.`ids'ü`", "PRIMARY KEY (id)", "SET NAMES utf8mb4|USE annex", "`ids'ü`", true},
		{"shop.Orders", twins, "DO 1", "Orders", false},
		{"annex.orders", twins, "USE annex", "orders", false},
		{"annex.ids1", "PRIMARY KEY (id)", "DO 1", "annex.ids1", true},
	} {
		t.Run(tt.table, func(t *testing.T) {
			r.server.exec(t, fmt.Sprintf("CREATE TABLE %s (id INT AUTO_INCREMENT, who INT, %s)", tt.table, tt.keys))
			c := r.client(t, tt.before+"|BEGIN|INSERT INTO "+tt.named+" (who) VALUES (1)")
			r.awaitIdle(t)
			r.sever(t)
			if tt.keys == twins {
				r.server.exec(t, "INSERT INTO "+tt.table+" VALUES (1,2)")
			}
			r.promote(t, "whole")
			if tt.forced {
				c.must("COMMIT")
			} else {
				wantNotReplayed(t, c.query("COMMIT"), "has changed")
			}
		})
	}

	// An id that the server generates again has no twin.
	c := r.client(t, "BEGIN|INSERT INTO Orders (who) VALUES (3)")
	id := c.value("SELECT LAST_INSERT_ID()")
	r.sever(t)
	r.server.exec(t, "ALTER TABLE shop.Orders AUTO_INCREMENT="+id)
	r.promote(t, "whole")
	c.must("COMMIT")
}

// replayKeepsHiddenIDs loses statements that would hide a conflict, or pass their id on.
func replayKeepsHiddenIDs(t *testing.T, r *replayRig) {
	r.server.exec(t, `CREATE TABLE shop.saved (id INT AUTO_INCREMENT PRIMARY KEY, code INT UNIQUE, n INT);
		CREATE TABLE shop.early LIKE shop.saved; CREATE TABLE shop.late LIKE shop.saved; CREATE TABLE shop.trail (id INT AUTO_INCREMENT, KEY (id));
		CREATE TRIGGER shop.precedes BEFORE INSERT ON shop.early FOR EACH ROW INSERT INTO shop.trail VALUES ();
		CREATE TRIGGER shop.follows AFTER INSERT ON shop.late FOR EACH ROW INSERT INTO shop.trail VALUES ();
		INSERT INTO shop.trail VALUES (1),(2),(3),(50); ALTER TABLE shop.early AUTO_INCREMENT=2`)
	const upsert = " ON DUPLICATE KEY UPDATE n=VALUES(n)"
	const rows = "SELECT GROUP_CONCAT(CONCAT_WS(':',id,code,n) ORDER BY id,n) FROM (SELECT * FROM shop.saved UNION ALL SELECT * FROM shop.late) t"
	for _, tt := range []struct{ script, spoiler string }{ // @id is the last statement's id
		{"INSERT saved (code,n) VALUES (1,1),(2,1)" + upsert + "|INSERT saved (code,n) VALUES (1,2),(2,3)" + upsert, ""},
		{"INSERT saved (code,n) VALUES (1,4)" + upsert + "|INSERT saved (code,n) VALUES (2,5),(3,5)" + upsert, ""},
		{"REPLACE saved (code) VALUES (1)|INSERT IGNORE saved (code) VALUES (2),(4)", ""},
		{"INSERT late (n) VALUES (1),(2)|INSERT late (n) VALUES (3)" + upsert + "|INSERT late (id) VALUES (50)", ""},
		{"INSERT saved (n) VALUES (6)" + upsert + ",id=LAST_INSERT_ID(id)", "INSERT shop.saved (id,n) VALUES (@id,6)"},
		{"SET auto_increment_increment=5|REPLACE saved (n) VALUES (7),(7)", "INSERT shop.saved (id,n) VALUES (@id+5,7)"},
		{"INSERT early (n) VALUES (1)", "ALTER TABLE shop.early AUTO_INCREMENT=1"},
	} {
		t.Run(tt.script, func(t *testing.T) {
			c := raw(t, r.addr, replayCaps|packet.CapFoundRows)
			var id uint64
			for text := range strings.SplitSeq("BEGIN|"+tt.script, "|") {
				id = c.must(text).ok.InsertID
			}
			if tt.spoiler != "" {
				r.awaitIdle(t)
				r.sever(t)
				r.server.exec(t, strings.ReplaceAll(tt.spoiler, "@id", fmt.Sprint(id)))
				r.promote(t, "whole")
				wantNotReplayed(t, c.query("COMMIT"), "has changed")
				return
			}
			want := c.value(rows)
			r.failover(t)
			c.must("COMMIT")
			if got := r.server.scalar(t, rows); got != want {
				t.Errorf("the rows are %s, and the client saw %s", got, want)
			}
		})
	}
	if twins := r.server.scalar(t, "SELECT COUNT(*)-COUNT(DISTINCT id) FROM shop.trail"); twins != "0" {
		t.Errorf("the triggers' table has %s twins", twins)
	}
}

// replayMeetsLateTwin has a row that takes the id after the proxy's first look.
func replayMeetsLateTwin(t *testing.T, r *replayRig) {
	r.server.exec(t, "CREATE TABLE shop.raced (id INT AUTO_INCREMENT PRIMARY KEY, n INT)")
	const replace = "REPLACE raced (n) SELECT n FROM accounts WHERE id=1 FOR UPDATE"
	c, other := r.client(t, "BEGIN|"+replace), raw(t, r.server.addr, replayCaps)
	r.awaitIdle(t)
	r.sever(t)
	other.must("BEGIN")
	other.must(firstBalance + " FOR UPDATE")
	r.promote(t, "whole")
	eventually(t, "the replay waits", func() bool {
		return r.server.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO='"+replace+"'") == "1"
	})
	other.must("INSERT raced VALUES (1,10)")
	other.must("COMMIT")
	wantNotReplayed(t, c.query("COMMIT"), "has changed")
}
