package rebuilds

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// oracle is a host with MySQL.
type oracle struct {
	*host
	root *sql.DB
}

func (s *scene) oracle() oracle {
	usr, err := filepath.Abs("../../bin/clients/sid/usr")
	s.must(err)
	_, err = os.Stat(usr + "/sbin/mysqld")
	s.must(expect(err == nil, "run .ci/clients.sh all: %v", err))
	h := oracle{host: s.newHost()}
	p, err := s.fleet.NewProc(fleet.ProcConfig{Name: h.name, Path: "sh", Args: []string{h.file("start")}, NetNS: h.place.Namespace(), KillOnClose: true})
	s.must(err)
	server := fmt.Sprintf("%s/lib64/ld-linux-x86-64.so.2 --library-path %[1]s/lib/x86_64-linux-gnu %[1]s/sbin/mysqld --no-defaults --user=root --basedir=%[1]s "+
		"--datadir=%s/data --tmpdir=%[2]s --socket=%[2]s/mysqld.sock --pid-file=%[2]s/pid --secure-file-priv=NULL --innodb-redo-log-capacity=16M", usr, h.file(""))
	s.sh("%s --initialize-insecure; echo 'exec timeout -s KILL 30m %[1]s --bind-address=%s --skip-name-resolve --mysqlx=0 --read-only "+
		"--gtid-mode=ON --enforce-gtid-consistency --plugin-load-add=mysql_clone.so' >%s", server, h.ip, h.file("start"))
	s.must(p.Start(s.Context()))
	p.ExpectEnd()
	h.root, err = sql.Open("mysql", "root@unix("+h.file("mysqld.sock")+")/?multiStatements=true&interpolateParams=true")
	s.must(err)
	h.root.SetMaxIdleConns(0)
	s.Cleanup(func() {
		_, err := s.fleet.Run(context.Background(), "sh", "-c", "kill -9 $(cat "+h.file("pid")+")")
		s.must(errors.Join(err, h.root.Close()))
	})
	s.await(h.root.Ping)
	return h
}

func (h oracle) exec(statements string, args ...any) {
	h.Helper()
	_, err := h.root.ExecContext(h.Context(), statements, args...)
	h.must(err)
}

func (h oracle) digest() (text string) {
	h.Helper()
	h.must(h.root.QueryRowContext(h.Context(), "SELECT CONCAT(@@gtid_executed, GROUP_CONCAT(v ORDER BY v)) FROM app.t").Scan(&text))
	return text
}

const agentOnMySQL = `SET sql_log_bin=0; CREATE USER zero_agent@localhost IDENTIFIED BY ?;
GRANT CLONE_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, REPLICATION CLIENT ON *.* TO zero_agent@localhost;
GRANT SELECT ON performance_schema.* TO zero_agent@localhost; GRANT SELECT ON mysql.* TO zero_agent@localhost`

func TestMySQL(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	donor, h := s.oracle(), s.oracle()
	donor.exec(`CREATE DATABASE app; CREATE TABLE app.t (v CHAR(36)); INSERT INTO app.t VALUES (UUID()), (UUID());
		CREATE USER donor IDENTIFIED BY ?, admin@localhost IDENTIFIED BY ?, zero_repl IDENTIFIED BY ?;
		GRANT BACKUP_ADMIN ON *.* TO donor, zero_repl; GRANT ALL ON *.* TO admin@localhost WITH GRANT OPTION`, secret, secret, replication.Password)
	h.exec(agentOnMySQL, secret+h.name)
	h.startAgent("--clone-external-donor", donor.ip+":3306", "--clone-external-user", "donor", "--clone-external-secret-ref", s.ref("external", "wrong"),
		"--clone-init-user", "admin", "--clone-init-password-ref", s.ref("admin", secret))
	external := &agentpb.CloneRequest{External: true}
	same := func() {
		h.ends("done")
		s.must(expect(h.digest() == donor.digest(), "the copy has %s", h.digest()))
		donor.exec("INSERT INTO app.t VALUES (UUID())")
	}
	slowly := func() {
		h.exec("SET GLOBAL clone_max_data_bandwidth=16")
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
		donor.exec(agentOnMySQL, secret+h.name)
		s.must(h.clone(&agentpb.CloneRequest{DonorHost: donor.ip, DonorPort: 3306, Force: true}))
		same()
	})
}
