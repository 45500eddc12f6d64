package kubernetes

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
)

const (
	chart         = "cli/deploy/helm/zero"
	releasedChart = "bin/_kubernetes/released/" + chart
	// patience bounds each wait. It allows for a rollout, and for kubelet's pauses between the restarts of a container.
	patience = 5 * time.Minute
)

var (
	flavor    = flag.String("flavor", "mariadb", "mariadb or mysql")
	namespace = flag.String("namespace", "scenarios", "of the release")
	keep      = flag.Bool("keep", false, "leave the release in the lab, also after a failure; the next run goes on with it")

	// labDir is the cluster's directory, and empty outside the cluster.
	labDir  = os.Getenv("ZERO_KUBERNETES")
	figures []string
)

func TestMain(m *testing.M) {
	flag.Parse()
	err := mysql.SetLogger(&mysql.NopLogger{})
	code := m.Run()
	if labDir != "" {
		fmt.Printf("\n%s\n", strings.Join(figures, "\n"))
		if !*keep {
			err = errors.Join(err, removeNamespace(*namespace))
		}
	}
	if err != nil {
		fmt.Println(err)
		code = 1
	}
	os.Exit(code)
}

// run returns a command's output, also after a failure. The error has what it wrote to stderr.
func run(words ...string) (string, error) { return feed("", words...) }

func feed(input string, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = strings.NewReader(input), &complaint, time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(words, " "), err, strings.TrimSpace(complaint.String()))
	}
	return strings.TrimSpace(string(out)), err
}

// removeNamespace does not wait for hand-overs, because no server remains to take over.
func removeNamespace(name string) error {
	_, owners := run("kubectl", "-n", name, "delete", "statefulsets,deployments,jobs", "--all", "--cascade=orphan")
	_, sets := run("kubectl", "-n", name, "delete", "replicasets", "--all", "--cascade=orphan")
	_, pods := run("kubectl", "-n", name, "delete", "pods", "--all", "--now")
	_, rest := run("kubectl", "delete", "namespace", name, "--ignore-not-found")
	return errors.Join(owners, sets, pods, rest)
}
