package backups

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// patience bounds a wait for which the product promises no time.
const patience = time.Minute

var long = flag.Bool("long", false, "run the kill matrices, and check the promised figures")

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if err := os.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")); err != nil { // a restore looks there for mysqld
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func onlyLong(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("only with -long")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expect returns an error unless ok.
func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// await waits until cond returns nil.
func await(t *testing.T, cond func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, testkit.Poll(ctx, 50*time.Millisecond, func(context.Context) error { return cond() }))
}

// peer returns the path of a program of jepsen/peers. A missing program is a failure only if ZERO_PEERS is set.
func peer(t *testing.T, name string) string {
	t.Helper()
	dir := os.Getenv("ZERO_PEERS")
	path, err := filepath.Abs(filepath.Join(cmp.Or(dir, "../../../bin/peers"), name))
	must(t, err)
	if _, err = os.Stat(path); err != nil && dir == "" {
		t.Skipf("NOT TESTED: %v: run make backups", err)
	}
	must(t, err)
	return path
}
