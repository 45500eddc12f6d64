package kubernetes

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// s3Address is on the cluster's network, beside the API server.
const s3Address = "10.88.0.1:9000"

// background runs a command until the test ends.
func (s *scene) background(words ...string) {
	cmd := exec.CommandContext(s.Context(), words[0], words[1:]...)
	cmd.Stderr = s.Output()
	s.must(cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() }) // the end of the context has killed it
}

func (s *scene) awaitPage(url, want string) {
	s.Helper()
	s.await(url, func() error {
		answer, err := (&http.Client{Timeout: 10 * time.Second}).Get(url)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(string(body), want)) {
			return fmt.Errorf("%s without %q: %.300s", answer.Status, want, body)
		}
		return err
	})
}

// startS3 returns the directory of a bucket, and a function that gives the namespace the Secrets of repository.
func (s *scene) startS3() (bucket string, giveSecrets func()) {
	objects, key, password := s.TempDir(), filepath.Join(s.TempDir(), "backup.key"), rand.Text()
	s.must(os.Mkdir(filepath.Join(objects, "backups"), 0o700))
	s.background("bin/peers/versitygw", "--access=zero", "--secret="+password, "--quiet", "--port="+s3Address, "posix", objects)
	s.text(run("bin/static/"+runtime.GOARCH+"/zeroctl", "backup", "keygen", key))
	return filepath.Join(objects, "backups"), func() {
		s.text(s.kubectl("create", "secret", "generic", "key", "--from-file="+key))
		s.text(s.kubectl("create", "secret", "generic", "s3", "--from-literal=AWS_ACCESS_KEY_ID=zero", "--from-literal=AWS_SECRET_ACCESS_KEY="+password))
	}
}

// repository returns the values of the section backup or restore.
func repository(section, prefix string) string {
	return fmt.Sprintf("%s.s3.url=s3://backups/%s,%[1]s.s3.credentialsSecret=s3,%[1]s.keySecret=key,%[1]s.s3.endpoint=http://%[3]s", section, prefix, s3Address)
}

// TestOptions installs a release with encrypted backups, the console and Prometheus's annotations.
func TestOptions(t *testing.T) {
	s := newScene(t, *namespace+"-options")
	s.must(removeNamespace(*namespace)) // two fleets can starve a small machine
	s.emptyNamespace()
	_, giveSecrets := s.startS3()
	giveSecrets()
	s.text(s.helm("install", "zero", chart, "--wait", "--wait-for-jobs", "--set=database.flavor="+*flavor,
		"--set=console.enabled=true,prometheus.annotations=true", "--set="+repository("backup", "zero")))
	s.awaitHealth()

	for _, p := range s.pods("keeper,db,proxy") {
		s.awaitPage("http://"+p.Status.PodIP+":"+p.Metadata.Annotations["prometheus.io/port"]+"/metrics", "\nzero_")
	}
	s.background("kubectl", "-n", s.namespace, "port-forward", "deployment/zero-console", "7400")
	s.awaitPage("http://127.0.0.1:7400/api/v1/group?name=db", "zero-db-2")

	a := s.startApplication()
	s.await("a backup beside the scheduled one", func() error {
		_, err := s.zeroctl("backup", "create", "db")
		return err
	})
	a.finishUndisturbed()
	private, password := s.secret("key")["backup.key"], string(s.secret("s3")["AWS_SECRET_ACCESS_KEY"])
	rows := s.text(s.kubectl("exec", s.replica(), "--", "env", "KEY="+string(private), "SECRET="+password,
		"/zero/bin/zeroctl", "backup", "restore", "db", "--table=app.writes", "--scratch=/var/lib/zero", "--identity-ref=${env:KEY}",
		"--storage=s3://backups/zero", "--s3-endpoint=http://"+s3Address, "--s3-access-key-id=zero", "--s3-secret-key-ref=${env:SECRET}"))
	if !strings.Contains(rows, "'single'") {
		t.Errorf("the restored table has none of the application's rows:\n%.2000s", rows)
	}
	s.must(removeNamespace(s.namespace))
}
