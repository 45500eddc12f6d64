package mysql

import (
	"fmt"
	"testing"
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
