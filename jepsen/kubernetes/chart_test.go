package kubernetes

import (
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestInstall(t *testing.T) {
	s := newScene(t, *namespace)
	s.emptyNamespace()
	begin := time.Now()
	s.install()
	db := s.open("")
	s.await("the first write", func() error {
		_, err := db.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS first (id INT PRIMARY KEY)")
		if err == nil {
			_, err = db.ExecContext(t.Context(), "REPLACE INTO first VALUES (1)")
		}
		return err
	})
	written := time.Since(begin)
	// This is what helm's --wait and --wait-for-jobs wait for. The manual's next command is zeroctl status.
	s.text(s.kubectl("wait", "job", "--all", "--for=condition=Complete", "--timeout="+patience.String()))
	s.text(s.kubectl("wait", "pod", "-l", component+" in (keeper,db,proxy)", "--for=condition=Ready", "--timeout="+patience.String()))
	s.text(s.zeroctl("status"))
	s.awaitHealth()
	healthy := time.Since(begin)

	var server string
	s.must(db.QueryRowContext(t.Context(), "SELECT VERSION()").Scan(&server))
	s.figure("Kubernetes %s, %s, %d nodes on %d cores", s.field("node/node1", ".status.nodeInfo.kubeletVersion"),
		s.field("node/node1", ".status.nodeInfo.containerRuntimeVersion"), len(strings.Fields(s.field("nodes", ".items[*].metadata.name"))), runtime.NumCPU())
	s.figure("Helm %s, %s", s.text(s.helm("version", "--template={{.Version}}")), strings.Fields(s.text(run("coredns", "-version")))[0])
	s.figure("%s, server %s", s.text(s.zeroctl("--version")), server)
	s.figure("first write after %.0f s, healthy after %.0f s", written.Seconds(), healthy.Seconds())
	if written > time.Minute {
		t.Errorf("the first write came after %v, want at most a minute", written)
	}

	var trust api.TrustStatusAnswer
	s.ask(&trust, "trust", "status")
	if trust.Mode != "closed" {
		t.Errorf("the fleet is %s, want closed", trust.Mode)
	}
	if _, err := s.zeroctl("switch", "list", "--identity=none"); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a caller without an identity got %v, want a refusal", err)
	}
	for _, kind := range []string{"keeper", "db", "proxy"} {
		taken := map[string]bool{}
		for _, p := range s.pods(kind) {
			if taken[p.Spec.NodeName] {
				t.Errorf("two %s pods are on %s", kind, p.Spec.NodeName)
			}
			taken[p.Spec.NodeName] = true
			if n := p.Status.ContainerStatuses[0].RestartCount; n > 0 {
				t.Errorf("%s has restarted %d times", p.Metadata.Name, n)
			}
		}
	}
}

func TestBadValues(t *testing.T) {
	s := installed(t)
	history := s.text(s.helm("history", "zero"))
	other := map[string]string{"mariadb": "mysql", "mysql": "mariadb"}[*flavor]
	for value, want := range map[string]string{
		"databse.replicas=3":        "databse",
		"database.replicas=0":       "replicas",
		"database.flavor=postgres":  "mariadb",
		"database.flavor=" + other:  "cannot change",
		"database.storage.size=1Gi": "cannot change",
		"fullnameOverride=other":    "empty fleet",
		"backup.s3.url=s3://a/b":    "backup.s3.endpoint",
	} {
		_, err := s.helm("upgrade", "zero", chart, "--reuse-values", "--set="+value)
		if _, message, _ := strings.Cut(fmt.Sprint(err), "Error:"); !strings.Contains(message, want) {
			t.Errorf("%s: got %v, want a refusal with %q", value, err, want)
		}
	}
	if now := s.text(s.helm("history", "zero")); now != history {
		t.Errorf("refused values changed the release:\n%s", now)
	}
}

// keepsSecrets fails the test if a change touches a Secret.
func (s *scene) keepsSecrets(change func()) {
	fleet, app := s.secret("zero-fleet"), s.secret("zero-app")
	change()
	if !reflect.DeepEqual(fleet, s.secret("zero-fleet")) || !reflect.DeepEqual(app, s.secret("zero-app")) {
		s.Error("a Secret has changed")
	}
}

// keepsContainers fails the test if a change restarts a container of the components.
func (s *scene) keepsContainers(components string, change func()) {
	before := s.containers(components)
	change()
	if after := s.containers(components); !maps.Equal(before, after) {
		s.Errorf("containers have restarted: they were %v, and are %v", before, after)
	}
}

func TestUpgrade(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	setting := func(host string) (n int) {
		s.must(s.open(host).QueryRowContext(t.Context(), "SELECT @@GLOBAL.net_retry_count").Scan(&n))
		return n
	}
	want := setting("") + 1
	s.keepsSecrets(func() {
		s.keepsContainers("keeper,db,proxy", func() { s.upgrade("minReadySeconds=0") })
		s.keepsContainers("keeper,proxy", func() { s.upgrade(fmt.Sprint("database.config=net_retry_count=", want)) })
	})
	for _, p := range s.pods("db") {
		if got := setting(p.Status.PodIP); got != want {
			t.Errorf("net_retry_count of %s is %d, want %d", p.Metadata.Name, got, want)
		}
	}
	a.finishUndisturbed()
}

func TestScaling(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	s.servers = 4
	s.upgrade("database.replicas=4")
	s.awaitCooldown()
	s.text(s.zeroctl("switchover", "db", "--to=zero-db-3")) // the pod that goes is then the primary's
	a.awaitWrites(time.Second)
	s.servers = 3
	s.upgrade("database.replicas=3")
	a.finishUndisturbed()
}

func TestReinstall(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	s.keepsSecrets(func() {
		begin := time.Now()
		s.text(s.helm("uninstall", "zero", "--wait", "--cascade=foreground"))
		if left := s.pods("keeper,db,proxy"); len(left) > 0 {
			t.Fatalf("%d pods remain after the uninstall", len(left))
		}
		gone := time.Now()
		a.Stop() // the new Service has another address
		s.install()
		s.awaitHealth()
		s.figure("uninstalled in %.0f s, healthy again %.0f s later", gone.Sub(begin).Seconds(), time.Since(gone).Seconds())
	})
	a.examine()
	s.startApplication().finishUndisturbed()
}
