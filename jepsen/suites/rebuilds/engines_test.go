package rebuilds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// says waits until a command of zeroctl prints a text, whatever its exit code.
func (s *scene) says(text string, args ...string) {
	s.Helper()
	s.await(func() error {
		result, err := s.fleet.Zeroctl(s.Context(), args...)
		return expect(strings.Contains(result.Stdout, text), "zeroctl %v lacks %q: %+v, %v", args, text, result, err)
	})
}

// cloneWithoutRows clones h while the group has a MEMORY table, whose rows its agent then copies.
func (s *scene) cloneWithoutRows(primary, donor, h *host) {
	primary.sql("CREATE DATABASE cache /*!80016 ENCRYPTION='N' */", "CREATE TABLE cache.m (n INT) ENGINE=MEMORY", "INSERT INTO cache.m VALUES (1)")
	donor.shows("SELECT n FROM cache.m", "1")
	h.start(donor)
	h.ends("done")
	s.says("MEMORY tables (cache.m)", "clone", "status", h.db.Addr())
	s.says("clone-lacks-rows", "status", "-o", "json")
	s.await(func() error { // a read before that would be the table's first, which is logged
		return expect(strings.Contains(h.agent.LogTail(1000), "copied the primary's rows of a MEMORY table"), "the agent has copied no rows")
	})
	h.shows("SELECT n FROM cache.m", "1")
	primary.sql("UPDATE cache.m SET n = 2")
	h.shows("SELECT n FROM cache.m", "2")
	s.settled(primary)
}

func TestCloneNamesMemoryTables(t *testing.T) {
	fleet.Variant(t, "TestZoo")
	s := newScene(t)
	primary, donor, h := s.plain("--binlog-format=ROW"), s.plain(), s.plain()
	s.group(nil)
	s.cloneWithoutRows(primary, donor, h)
}

// Each server has a keyring of its own.
func TestMySQLEncryptedGroup(t *testing.T) {
	fleet.Variant(t, "TestMySQLAutoClone")
	testkit.NeedMySQL(t)
	s := newSceneWith(t, fleet.Options{Flavor: testkit.FlavorMySQL})
	for range 3 {
		h := s.newHost()
		err := os.Mkdir(s.path("keys-"+h.name), 0o700)
		s.must(err)
		programs, _ := testkit.MySQLWithKeyring(t, s.path("keys-"+h.name))
		h.db, err = s.fleet.NewMaria(s.Context(), fleet.MariaConfig{Name: h.name, Host: h.place, Programs: programs,
			Args: []string{"--binlog-encryption", "--default-table-encryption", "--innodb-redo-log-encrypt"}})
		s.must(err)
		h.boot()
	}
	s.group([]string{"auto_failover: false"}) // the test chooses the successor
	old, b, c := s.hosts[0], s.hosts[1], s.hosts[2]
	s.run("a clone", func() {
		s.cloneWithoutRows(old, b, c)
		old.shows("SELECT GTID_SUBSET('"+c.value("SELECT @@gtid_executed")+"', @@gtid_executed)", "1")
		s.sh("ls db3/data/cache/m_*.sdi")
	})
	s.run("a lossless failover after a shutdown", func() {
		old.sql("ALTER INSTANCE ROTATE BINLOG MASTER KEY", "INSERT INTO app.t (v) VALUES ('last')", "SHUTDOWN")
		s.await(func() error {
			return expect(strings.Contains(old.agent.LogTail(1000), "the primary was shut down: every transaction"), "the agent has not read the log")
		})
		s.await(func() error { return s.switchover("--failover", "--to", b.index) })
		b.shows("SELECT COUNT(*) FROM app.t WHERE v = 'last' AND NOT @@read_only", "1")
	})
	s.run("errant transactions are saved encrypted", func() {
		s.must(c.db.Force(s.Context(), "INSERT INTO app.t (v) VALUES ('stray row')"))
		s.await(func() error {
			notes, err := filepath.Glob(c.file("agent/errant/errant-*/errant.txt"))
			return expect(len(notes) > 0, "nothing is saved: %v", err)
		})
		bin, err := s.fleet.BinDir(s.Context())
		s.must(err)
		s.sh(`cd db3/agent/errant/errant-* && grep decrypt-binlog errant.txt && ! grep 'stray row' * &&
			%s/zeroagent decrypt-binlog --file *.[0-9]* --key-file %s | %s -v - | grep 'stray row'`, bin, s.path("keys-db3", "keys"), testkit.MySQLProgram("mysqlbinlog"))
	})
}
