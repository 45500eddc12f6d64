package kubernetes

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// awaitValue asks as the application. An empty host is the Service.
func (s *scene) awaitValue(host, query, want string) {
	s.Helper()
	db := s.open(host)
	s.await(query, func() error {
		var got string
		err := db.QueryRowContext(s.Context(), query).Scan(&got)
		if err == nil && got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

func (s *scene) exec(statement string) {
	s.Helper()
	_, err := s.open("").ExecContext(s.Context(), statement)
	s.must(err)
}

// TestFirstData starts one server from scripts and grows it. Then a release with other Secrets starts from its backup.
func TestFirstData(t *testing.T) {
	const rows = "SELECT GROUP_CONCAT(v ORDER BY id) FROM first"
	s := newScene(t, *namespace)
	objects, giveSecrets := s.startS3()
	s.emptyNamespace()
	giveSecrets()
	s.servers, s.proxies, s.account = 1, 1, "own"
	s.text(s.kubectl("create", "secret", "generic", "own", "--from-literal=password=Zr0_"+rand.Text(),
		"--from-literal=host=zero."+s.namespace+".svc", "--from-literal=port=3306", "--from-literal=username=app", "--from-literal=database=app"))
	s.text(s.kubectl("create", "configmap", "rows", "--from-literal=2.sql=INSERT first (v) VALUES (UUID());"))
	s.text(s.helm(append([]string{"install", "zero", chart, "--wait", "--wait-for-jobs", "--values=jepsen/kubernetes/testdata/first.yaml"},
		labValues(repository("backup", "source"))...)...))
	var first string
	s.must(s.open("").QueryRowContext(t.Context(), rows).Scan(&first))
	s.awaitValue("", "SELECT CONCAT(COUNT(*), COLLATION(MAX(v))) FROM first", "1utf8mb4_bin")
	before := s.containers("db")["zero-db-0"]
	s.servers = 2
	s.upgrade("database.replicas=2")
	if s.containers("db")["zero-db-0"] != before {
		t.Error("a second server has restarted the first")
	}
	s.awaitValue(s.pod("zero-db-1").Status.PodIP, rows, first)
	s.await("a backup", func() error {
		_, err := s.zeroctl("backup", "create", "db")
		return err
	})

	s.emptyNamespace()
	giveSecrets()
	source := filepath.Join(objects, "source")
	archive := s.checksums(source)
	s.servers, s.account = 3, "zero-app"
	s.text(s.helm(append([]string{"install", "zero", chart, "--wait", "--wait-for-jobs"},
		labValues("proxy.replicas=1", repository("restore", "source"), repository("backup", "copy"))...)...))
	s.awaitHealth()
	s.awaitValue(s.pod("zero-db-2").Status.PodIP, "SELECT @@GLOBAL.collation_server", "utf8mb4_bin")
	s.exec("INSERT first (v) VALUES ('new')")

	t.Log("the first server loses its volume")
	s.text(s.kubectl("delete", "pvc/data-zero-db-0", "pod/zero-db-0"))
	command := s.awaitLog("zero-db-0", `zeroctl trust revoke agent [\w-]+( --key \w+)?`)
	if log := s.text(s.kubectl("logs", "zero-db-0", "-c", "seed")); !strings.Contains(log, "stays as it is") {
		t.Errorf("the backup was restored again:\n%s", log)
	}
	s.text(s.zeroctl(strings.Fields(command)[1:]...))
	s.awaitHealth()
	for _, p := range s.pods("db") {
		s.awaitValue(p.Status.PodIP, rows, first+",new")
	}
	if s.checksums(source) != archive {
		t.Error("the copy has changed the source's archive")
	}
	bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
	s.must(os.WriteFile(bundle, []byte(s.text(s.zeroctl("debug", "bundle", "-"))), 0o600))
	s.text(run("tar", "-tzf", bundle))
	s.must(removeNamespace(s.namespace))
}
