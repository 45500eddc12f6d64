package healthy

import "github.com/zerokeeper/zero/jepsen/testkit"

const (
	createMyISAM = "CREATE TABLE shop.isam (id INT, amount INT) ENGINE=MyISAM"
	fillMyISAM   = "INSERT INTO shop.isam SELECT id, amount FROM shop.stock"
)

// These entries are a database's everyday life.
var routineEntries = []*entry{
	routine("schema-change", "ALTER TABLE shop.stock ADD COLUMN note VARCHAR(20) DEFAULT 'none', ADD INDEX (amount)"),
	only(testkit.FlavorMariaDB, routine("other-engines", "CREATE TABLE shop.aria ENGINE=Aria SELECT * FROM shop.stock", createMyISAM, fillMyISAM)),
	routine("large-transaction", "CREATE TABLE shop.bulk (id INT PRIMARY KEY, v CHAR(36))",
		"INSERT INTO shop.bulk SELECT seq, REPEAT('x', 32) FROM "+numbers(5)+" WHERE seq <= 20000"),
	routine("second-gtid-domain", pick("SET SESSION gtid_domain_id=7", "SET gtid_next='77777777-7777-7777-7777-777777777777:7'"),
		"UPDATE shop.stock SET amount = 7 WHERE id = 7"),
	routine("prepared-xa", "CREATE TABLE shop.pending (id INT PRIMARY KEY)", "XA START 'order'", "INSERT INTO shop.pending VALUES (1)", "XA END 'order'", "XA PREPARE 'order'"),
	{name: "open-transaction", do: func(s *site, _ *server) effect {
		return effect{beforeDeath: func() { s.primary().hold("BEGIN; UPDATE shop.stock SET amount = 5 WHERE id = 5") }}
	}},
	{name: "logs-purged", uses: history, do: func(s *site, _ *server) effect {
		for _, r := range s.servers {
			r.purge()
		}
		return effect{}
	}},
}

func routine(name string, statements ...string) *entry {
	return &entry{name: name, do: func(s *site, _ *server) effect {
		s.primary().sql(statements...)
		return effect{}
	}}
}
