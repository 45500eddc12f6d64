package hosts

import (
	"regexp"
	"strings"
)

const migration = `CREATE TABLE tN (id INT PRIMARY KEY, n INT); CREATE FUNCTION fN() RETURNS INT RETURN 7;
CREATE TRIGGER tN BEFORE INSERT ON tN FOR EACH ROW SET NEW.n = fN(); CREATE VIEW vN AS SELECT n FROM tN;
CREATE EVENT eN ON SCHEDULE EVERY 1 DAY DO DELETE FROM tN WHERE id = 0; INSERT INTO tN VALUES (1, 0)`

// migrationsAndDump runs a migration through a proxy on two primaries, and loads a dump with accounts and GTIDs on db1.
func (y *year) migrationsAndDump() {
	y.on(y.at(), `P=blog-secret zeroctl user add blog --database blog --password-ref '${env:P}'`)
	second := "db1"
	if y.primary() == second {
		second = "db2"
	}
	for _, primary := range []string{y.primary(), second} {
		y.switchTo(primary)
		statements := strings.NewReplacer("tN", "t"+primary, "fN", "f"+primary, "vN", "v"+primary, "eN", "e"+primary).Replace(migration)
		y.on("db3", "mysql -h db3 -P 6033 -u blog -pblog-secret blog -e '"+statements+"'")
		if primary != "db1" {
			continue
		}
		y.on("db1", "mysqldump --single-transaction --routines --events --flush-privileges --databases mysql blog | gzip >all.sql.gz; mysql -e 'DROP DATABASE blog'")
		loaded := y.types("start/migrating.md", "Loading a dump")
		y.finds(loaded, "Loaded blog", "the database mysql", "not loaded: .*blog@%", "events are disabled")
		y.on("db1", "mysql -e '"+strings.Join(regexp.MustCompile(`ALTER .* ENABLE;`).FindAllString(loaded, -1), " ")+"'")
		y.on("db3", "{ echo 'DO 1;' | zeroctl load - 2>&1 || true; } | grep 'container of "+y.lab.Addr("db1")+"'")
	}
	y.shows(`for h in db1 ` + second + `; do [ $(mysql -Ne "SELECT n + blog.f$h() FROM blog.v$h") = 14 ]; done`)
	y.on(second, `[ $(mysql -Ne "SELECT COUNT(*) FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'blog' AND STATUS = 'ENABLED'") = 2 ]`)
	for _, kind := range []string{"TRIGGER", "EVENT"} {
		y.everywhere(`until [ $(mysql -Ne "SELECT COUNT(*) FROM information_schema.` + kind + `S WHERE ` + kind + `_SCHEMA = 'blog'") = 2 ]
			do [ $SECONDS -lt 60 ] || exit 1; done`)
	}
	y.green()
	y.on(y.at(), "zeroctl user remove blog --yes")
	y.on(second, "mysql -e 'DROP DATABASE blog'")
}
