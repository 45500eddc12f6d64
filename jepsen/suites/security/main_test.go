package security

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// patience bounds each wait.
const patience = time.Minute

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, cond func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, testkit.Poll(ctx, 50*time.Millisecond, cond))
}

func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// newFleet shows the end of each log after a failure.
func newFleet(t *testing.T, opts fleet.Options) *fleet.Fleet {
	opts.Cost = fleet.Moderate
	f := fleet.ForTest(t, opts)
	t.Cleanup(func() {
		if t.Failed() {
			tails, err := f.Run(context.Background(), "sh", "-c", "tail -n 8 *.log")
			t.Log(tails.Stdout, err)
		}
	})
	return f
}
