package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// TB is what the kit needs of a *testing.T or *testing.B.
type TB interface {
	Helper()
	Cleanup(func())
	Failed() bool
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Skipf(format string, args ...any)
}

// LookProgram finds a program. Debian's daemons live in directories that an ordinary user's PATH lacks.
func LookProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err == nil {
		return filepath.Abs(path)
	}
	if filepath.Base(name) == name {
		for _, dir := range []string{"/usr/sbin", "/usr/local/sbin"} {
			if path, err2 := exec.LookPath(filepath.Join(dir, name)); err2 == nil {
				return path, nil
			}
		}
	}
	return "", fmt.Errorf("%w (`make deps` installs what the tests need)", err)
}

// Need skips the test if a program is not installed. With CI=true the test fails instead.
func Need(t TB, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := LookProgram(name); err != nil {
			Missing(t, name, err)
		}
	}
}

// NeedMaria is Need for the programs of MariaDB.
func NeedMaria(t TB) {
	t.Helper()
	MariaDB().need(t)
}

// Missing skips the test for the lack of something. With CI=true the test fails instead.
func Missing(t TB, what string, cause error) {
	t.Helper()
	if ci, err := strconv.ParseBool(os.Getenv("CI")); err == nil && ci {
		t.Fatalf("%s is missing, and in CI nothing is skipped: %v", what, cause)
	}
	t.Skipf("NOT TESTED: %s is missing: %v", what, cause)
}
