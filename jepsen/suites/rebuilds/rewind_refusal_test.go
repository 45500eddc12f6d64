package rebuilds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// A rebuilt replica could not log in to the restored server. The plan refuses, and a rewind that has begun is undone.
func TestRewindWithoutARebuild(t *testing.T) {
	a := newAccident(t, 2)
	account := func(state string) {
		host := a.primary.value("SELECT host FROM mysql.user WHERE user='zero_repl'")
		a.primary.sql("SET STATEMENT sql_log_bin=0 FOR ALTER USER zero_repl@'" + host + "' ACCOUNT " + state)
	}
	account("LOCK")
	a.fails(a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid), "writes would stay closed")
	account("UNLOCK")

	spoil := a.killAt("db1", func(point string) { account("LOCK"); a.disarm("db1", point) }, "rewind/check")
	a.start()
	spoil()
	why := a.reaches("undone").Error
	a.must(expect(strings.Contains(why, "while swapping: writes would stay closed"), "undone for another reason: %s", why))
	a.serves(4, "3,4")
}

// Only the restored data has a table that the clone plugin cannot copy. A later target has none.
func TestMySQLRewindToDataThatCannotBeCloned(t *testing.T) {
	onlyLong(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")) // a restore looks there for mysqld
	s, primary, _, _ := newMySQLGroup(t, "--backup-storage", t.TempDir(), "--backup-continuous")
	a := accident{scene: s, primary: primary}
	logged := func(statement string) string {
		before := strings.ReplaceAll(primary.value("SELECT @@gtid_executed"), "\n", "")
		primary.sql(statement)
		return primary.value("SELECT GTID_SUBTRACT(@@gtid_executed, '" + before + "')")
	}
	primary.sql("GRANT ALL ON app.* TO app", "CREATE TABLE app.kept (id INT PRIMARY KEY)")
	s.must(s.zeroctl("backup", "create", "orders"))
	primary.sql("CREATE TABLE app.old (id INT PRIMARY KEY) ENGINE=MyISAM")
	a.gtid = logged("DROP TABLE app.old")
	a.start()
	why := a.reaches("undone").Error
	s.must(expect(strings.Contains(why, "while restoring") && strings.Contains(why, "app.old"), "undone for another reason: %s", why))
	a.serves(1, "1")

	a.gtid = logged("CREATE TABLE app.new (id INT PRIMARY KEY) ENGINE=MyISAM") // the data that is given up does not count
	for _, h := range s.hosts {
		h.db.ExpectEnd()
	}
	a.start()
	a.reaches("done")
	a.serves(2, "1,2")
}
