package rebuilds

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// oracle is a host with a MySQL server that has only what a clone needs.
type oracle struct{ *host }

func (s *scene) oracle() oracle {
	h := s.newHost()
	h.install()
	h.startServer()
	h.db.DB().SetMaxIdleConns(0) // the tests set session variables
	return oracle{h}
}

func (h oracle) exec(statements string, args ...any) {
	h.Helper()
	_, err := h.db.DB().ExecContext(h.Context(), statements, args...)
	h.must(err)
}

func (h oracle) digest() (text string) {
	h.Helper()
	h.must(h.db.DB().QueryRowContext(h.Context(), "SELECT CONCAT(@@gtid_executed, GROUP_CONCAT(v ORDER BY v)) FROM app.t").Scan(&text))
	return text
}

const agentOnMySQL = `SET sql_log_bin=0; CREATE USER zero_agent@localhost IDENTIFIED BY ?;
GRANT CLONE_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, REPLICATION CLIENT ON *.* TO zero_agent@localhost;
GRANT SELECT ON performance_schema.* TO zero_agent@localhost; GRANT SELECT ON mysql.* TO zero_agent@localhost`

// An agent clones a server that is in no group, with an account that can do nothing else.
func TestMySQLExternalDonor(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	s := newSceneWith(t, fleet.Options{Flavor: testkit.FlavorMySQL, Legacy: "the servers have only what a clone needs", ServerSettings: func(uint32, string, uint16) (string, error) {
		return "[mysqld]\nread_only=1\ngtid_mode=ON\nenforce_gtid_consistency=ON\nplugin_load_add=mysql_clone.so\n", nil
	}})
	donor, h := s.oracle(), s.oracle()
	donor.exec(`CREATE DATABASE app; CREATE TABLE app.t (v CHAR(36)); INSERT INTO app.t VALUES (UUID()), (UUID());
		CREATE USER donor IDENTIFIED BY ?, admin@localhost IDENTIFIED BY ?, zero_repl IDENTIFIED BY ?;
		GRANT BACKUP_ADMIN ON *.* TO donor, zero_repl; GRANT ALL ON *.* TO admin@localhost WITH GRANT OPTION`, secret, secret, replication.Password)
	// MySQL throttles a clone only after its first 100 ms, in which a fast machine copies an empty server.
	donor.exec("SET sql_log_bin=0; CREATE TABLE app.bulk (b LONGBLOB)" + strings.Repeat("; INSERT INTO app.bulk VALUES (REPEAT('x', 50 << 20))", 6) + "; SET sql_log_bin=1")
	h.exec(agentOnMySQL, secret)
	h.startAgent("--clone-external-donor", donor.ip+":3306", "--clone-external-user", "donor", "--clone-external-secret-ref", s.ref("external", "wrong"),
		"--clone-init-user", "admin", "--clone-init-password-ref", s.ref("admin", secret))
	external := &agentpb.CloneRequest{External: true}
	same := func() {
		h.ends("done")
		s.must(expect(h.digest() == donor.digest(), "the copy has %s", h.digest()))
		donor.exec("INSERT INTO app.t VALUES (UUID())")
	}
	slowly := func() {
		h.exec("SET GLOBAL clone_max_data_bandwidth=32")
		s.must(h.clone(&agentpb.CloneRequest{External: true, NoWait: true, Force: true}))
		h.until(copying)
	}
	s.fails(h.clone(external), "Access denied")
	s.ref("external", secret)
	s.run("cancelled", func() {
		slowly()
		h.cancel()
		h.ends("cancelled")
	})
	s.run("external", func() {
		s.must(h.clone(external))
		same()
		s.fails(h.clone(external), "not empty")
	})
	s.run("the agent is killed", func() {
		slowly()
		s.must(h.agent.Kill())
		s.must(h.agent.Start(s.Context()))
		same()
	})
	s.run("a named donor", func() {
		donor.exec(agentOnMySQL, secret)
		s.must(h.clone(&agentpb.CloneRequest{DonorHost: donor.ip, DonorPort: 3306, Force: true}))
		same()
	})
}
