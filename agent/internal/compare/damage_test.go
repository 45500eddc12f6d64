package compare

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	driver "github.com/go-sql-driver/mysql"
)

func TestOnlyTheStoredTableIsDamage(t *testing.T) {
	for e, want := range map[driver.MySQLError]bool{
		{Number: 1030, Message: "Got error 175"}: true, {Number: 1814}: true,
		{Number: 1030, Message: "Got error 28"}: false, {Number: 1016, Message: "(errno: 24)"}: false,
		{Number: 1205}: false, {Number: 1969}: false, {Number: 1412}: false, {Number: 1146}: false,
	} {
		if damaged(errors.Join(&driver.MySQLError{Number: 1213}, &e)) != want {
			t.Errorf("%v: want %v", &e, want)
		}
	}
}

func damage(g *group) {
	g.simple("damage", 10)
	g.sql("CREATE TABLE damage.isam (id INT PRIMARY KEY, n INT) ENGINE=MyISAM", "INSERT INTO damage.isam SELECT * FROM damage.t", "CREATE TABLE damage.first (n INT)")
	g.alone(1, "FLUSH LOCAL TABLES damage.isam")
	dir, err := g.servers[1].Value(g.Context(), "SELECT @@datadir")
	g.must(err)
	g.must(os.Truncate(filepath.Join(dir, "damage/isam.MYD"), 0))
	if d := g.finish(g.request("damage.isam")).Differences; len(d) != 1 || len(d[0].Sides) != 2 || d[0].Sides[1][0] != g.servers[1].Addr() {
		g.Errorf("an empty file: %+v", d)
	}
	g.alone(0, "ALTER TABLE damage.first DISCARD TABLESPACE")
	g.finds(g.finish(g.request("damage.first")), 0, "damage.first", "", "")

	const discard = "ALTER TABLE damage.t DISCARD TABLESPACE"
	g.alone(2, discard)
	g.finds(g.finish(g.request("damage.t")), 2, "damage.t", "", "")
	g.alone(1, "DELETE FROM damage.t WHERE id=5")
	if a := g.finish(g.request("damage.t")); len(a.Differences) != 2 || a.Differences[1].From != "5" || len(a.Uncompared) > 0 {
		g.Errorf("the others are not compared: %+v", a)
	}
	g.alone(1, discard)
	if d := g.finish(g.request("damage.t")).Differences; len(d) != 1 || len(d[0].Sides) != 3 {
		g.Errorf("two damaged servers agree: %+v", d)
	}
	g.alone(0, discard)
	g.names(g.finish(g.request("damage.t")), "damage.t", g.servers[2].Addr())
}
