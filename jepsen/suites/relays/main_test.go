package relays

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// patience bounds a wait for which the product promises no time.
const patience = 30 * time.Second

var (
	long  = flag.Bool("long", false, "use full sizes and check the promised times")
	churn = flag.Duration("churn", 20*time.Second, "with -long, how long connections come and go in the search for leaks")
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == crowdCommand {
		fmt.Fprintln(os.Stderr, runCrowd(os.Args[2], os.Args[3]))
		os.Exit(1)
	}
	tier, err := fleet.Isolate()
	if err == nil && tier == fault.TierA {
		err = privateFiles()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// privateFiles makes the run independent of the machine's names and accounts. Only the run's mount namespace sees the files.
func privateFiles() error {
	dir, err := os.MkdirTemp("", "zero-etc-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for name, text := range map[string]string{
		"hosts":       "127.0.0.1 localhost inside.test\n",
		"resolv.conf": "nameserver 127.0.0.1\n",
		"passwd":      "root:*:0:0::/:/bin/sh\nlab:*:0:0::/:/bin/sh\nsshd:*:65534:65534::/:/bin/false\n",
	} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return err
		}
		if err := unix.Mount(file, "/etc/"+name, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("mount /etc/%s: %w", name, err)
		}
	}
	if err := unix.Mount("tmpfs", "/run", "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount /run: %w", err)
	}
	return os.Mkdir("/run/sshd", 0o755)
}

// size picks a value for the short or the long form.
func size[T any](short, full T) T {
	if *long {
		return full
	}
	return short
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

// await waits until cond returns nil, and returns the time that this took.
func await(t *testing.T, cond func() error) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	start := time.Now()
	must(t, testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) error { return cond() }))
	return time.Since(start)
}

// promised logs a time. The long form fails if the time is above the limit.
func promised(t *testing.T, what string, took, limit time.Duration) {
	t.Helper()
	t.Logf("%s: %v (limit %v)", what, took.Round(100*time.Microsecond), limit)
	if *long && took > limit {
		testkit.MissedSpeed(t, "%s took too long", what)
	}
}

func p99(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[(len(times)-1)*99/100]
}
