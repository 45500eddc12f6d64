package rebuilds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// One replica's agent is down throughout, while its server keeps connecting. MySQL would accept that server and its acknowledgements.
func TestMySQLRewind(t *testing.T) {
	onlyLong(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")) // a restore looks there for mysqld
	s, primary, _, away := newMySQLGroup(t, "--backup-storage", t.TempDir(), "--backup-continuous")
	a := accident{scene: s, primary: primary}
	primary.sql("GRANT ALL ON app.* TO app", "CREATE TABLE app.kept (id INT PRIMARY KEY)")
	s.must(s.zeroctl("backup", "create", "orders"))
	primary.sql("INSERT INTO app.kept VALUES (1), (2)")
	before := strings.ReplaceAll(primary.value("SELECT @@gtid_executed"), "\n", "")
	primary.sql("DELETE FROM app.kept")
	a.gtid = primary.value("SELECT GTID_SUBTRACT(@@gtid_executed, '" + before + "')")
	primary.sql("INSERT INTO app.kept VALUES (3)")
	s.must(away.db.WaitCaughtUp(s.Context(), primary.db))
	s.must(away.agent.Kill())
	for _, h := range s.hosts {
		h.db.ExpectEnd()
	}

	a.start()
	a.reaches("done")
	away.shows("SELECT LAST_ERROR_NUMBER FROM performance_schema.replication_connection_status", "13114")
	s.must(away.agent.Start(s.Context()))
	away.ends("done")
	a.serves(4, "1,2,4")
}
