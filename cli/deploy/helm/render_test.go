package helm

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	oldestKubernetes = "--kube-version=1.30.0"
	allOptions       = "--values=testdata/all.yaml"
	otherOptions     = "--set=backup.claim=backups,console.enabled=true,database.initConfigMap=sql"
)

// run runs a program of bin. Its error has the standard error.
func run(t *testing.T, program string, args ...string) (string, error) {
	t.Helper()
	path := filepath.Join(cmp.Or(os.Getenv("ZERO_BIN"), "../../../bin"), program)
	if _, err := os.Stat(path); err != nil {
		testkit.Missing(t, program+", which `make build helm` provides,", err)
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := run(t, program, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func parse(t *testing.T, text string) (v any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// render returns a chart's objects under names such as "StatefulSet db".
func render(t *testing.T, chart string, args ...string) map[string]any {
	t.Helper()
	objects := map[string]any{}
	for text := range strings.SplitSeq(output(t, "helm", append([]string{"template", "zero", chart, oldestKubernetes}, args...)...), "\n---\n") {
		o := parse(t, text)
		objects[fmt.Sprint(at(o, "kind"), " ", at(o, "metadata labels app.kubernetes.io/component"))] = o
	}
	return objects
}

// at follows keys with spaces between them. Of a list it takes the first element.
func at(v any, path string) any {
	for key := range strings.FieldsSeq(path) {
		if l, _ := v.([]any); len(l) > 0 {
			v = l[0]
		}
		m, _ := v.(map[string]any)
		v = m[key]
	}
	return v
}

func list(v any, path string) []any {
	l, _ := at(v, path).([]any)
	return l
}

func containersOf(o any) []any {
	return slices.Concat(list(o, "spec template spec initContainers"), list(o, "spec template spec containers"))
}
