package zabbix

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// patience bounds a wait for which the product promises no time.
// It must outlast the minute for which a 7.0 agent pauses when its keeper dies during a request.
const patience = 3 * time.Minute

var long = flag.Bool("long", false, "add random faults and use full sizes")

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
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
	must(t, testkit.Poll(ctx, 250*time.Millisecond, func(context.Context) error { return cond() }))
	return time.Since(start)
}
