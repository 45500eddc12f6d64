package rebuilds

import (
	"strings"
	"testing"
)

// The agents have only the public key. A rewind is given the private key, and no program keeps it.
func TestRewindOfAnEncryptedArchive(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	primary, replica := s.plain(), s.plain()
	for _, name := range []string{"right.key", "wrong.key"} {
		s.must(s.zeroctl("backup", "keygen", s.path(name)))
	}
	recipient := s.sh("mkdir storage; grep -o 'age1.*' right.key")
	s.group([]string{"auto_failover: true"}, "--backup-storage", s.path("storage"), "--backup-continuous", "--backup-recipients", recipient)
	primary.sql("CREATE TABLE app.covert (id INT PRIMARY KEY)")
	s.must(s.zeroctl("backup", "create", "orders"))
	primary.sql("INSERT INTO app.covert VALUES (1), (2)", "DROP TABLE app.covert")
	rewind := []string{"backup", "rewind", "orders"}
	for id := range strings.SplitSeq(primary.value("SELECT @@gtid_binlog_pos"), ",") {
		if strings.HasPrefix(id, "0-") {
			rewind = append(rewind, "--before-gtid", id)
		}
	}
	with := func(name string) string { return "--identity-ref=${file:" + s.path(name) + "}" }
	s.await(func() error { return s.zeroctl(append(rewind, with("right.key"))...) })
	s.fails(s.zeroctl(append(rewind, "--yes")...), "the private key is missing")
	s.fails(s.zeroctl(append(rewind, "--yes", with("wrong.key"))...), recipient)
	s.must(s.zeroctl(append(rewind, "--yes", with("right.key"))...))
	s.settled(primary)
	s.must(expect(replica.value("SELECT COUNT(*) FROM app.covert") == "2", "the table is not back"))
	s.must(s.zeroctl("backup", "verify", "orders", "--storage", s.path("storage")))
	leaks := s.sh("grep -rlaF -D skip --exclude='*.key' AGE-SECRET-KEY- . || true; grep -rlaF covert storage || true")
	s.must(expect(leaks == "", "the private key or a table's name is in %s", leaks))
}
