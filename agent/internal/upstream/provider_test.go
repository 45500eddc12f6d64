package upstream

import "testing"

func TestIsHousekeeping(t *testing.T) {
	for _, c := range []struct {
		kind, info string
		want       bool
	}{
		{"Table_map", "table_id: 18 (mysql.rds_heartbeat2)", true},
		{"Table_map", "table_id: 18 (shop.heartbeat)", false},
		{"Table_map", "table_id: 18 (mysql.global_priv)", false},
		{"Query", "use `mysql`; INSERT INTO mysql.rds_heartbeat2(id, value) values (1,2) ON DUPLICATE KEY UPDATE value = 2", true},
		{"Query", "use `mysql`; UPDATE `heartbeat` SET n = 1", true},
		{"Query", "use `shop`; UPDATE heartbeat SET n = 1", false},
		{"Query", "use `mysql`; UPDATE shop.heartbeat SET n = 1", false},
		{"Query", "UPDATE mysql.heartbeat, shop.orders SET paid = 1", false},
		{"Query", "UPDATE mysql.heartbeat JOIN shop.orders SET paid = 1", false},
		{"Query", "DELETE FROM mysql.heartbeat, shop.orders USING mysql.heartbeat, shop.orders", false},
		{"Query", "DROP TABLE mysql.heartbeat", false},
		{"Query", "CREATE USER late", false},
		{"Execute_load_query", "LOAD DATA INFILE 'x' INTO TABLE shop.orders", false},
		{"Xid", "COMMIT /* xid=7 */", true},
	} {
		if isHousekeeping(c.kind, c.info) != c.want {
			t.Errorf("%s %q: want %t", c.kind, c.info, c.want)
		}
	}
}
