package rebuilds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func newMySQLAccident(t *testing.T) accident {
	onlyLong(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")) // a restore looks there for mysqld
	s, primary, _, _ := newMySQLGroup(t, "--backup-storage", t.TempDir(), "--backup-continuous")
	a := accident{scene: s, primary: primary}
	primary.sql("GRANT ALL ON app.* TO app", "CREATE TABLE app.kept (id INT PRIMARY KEY)")
	s.must(s.zeroctl("backup", "create", "orders"))
	primary.sql("INSERT INTO app.kept VALUES (1), (2)")
	before := strings.ReplaceAll(primary.value("SELECT @@gtid_executed"), "\n", "")
	primary.sql("DELETE FROM app.kept")
	a.gtid = primary.value("SELECT GTID_SUBTRACT(@@gtid_executed, '" + before + "')")
	primary.sql("INSERT INTO app.kept VALUES (3)")
	for _, h := range s.hosts {
		h.db.ExpectEnd()
	}
	return a
}

// One replica's agent is down throughout, while its server keeps connecting. MySQL would accept that server and its acknowledgements.
func TestMySQLRewind(t *testing.T) {
	a := newMySQLAccident(t)
	away := a.hosts[2]
	a.must(away.db.WaitCaughtUp(a.Context(), a.primary.db))
	a.must(away.agent.Kill())

	a.start()
	a.reaches("done")
	away.shows("SELECT LAST_ERROR_NUMBER FROM performance_schema.replication_connection_status", "13114")
	a.must(away.agent.Start(a.Context()))
	away.ends("done")
	a.serves(4, "1,2,4")
}
