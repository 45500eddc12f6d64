package fleet

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Test is what a fleet needs of a *testing.T.
type Test interface {
	testkit.TB
	Name() string
	Context() context.Context
}

// Variant skips a test under -short, as in the gate. Such a test varies a scenario that the gate plays, and runs in the soak.
func Variant(t Test, of string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("a variant of %s: runs without -short", of)
	}
}

// OldData skips a test of an older release than the last under -short, so that the gate builds only one release.
func OldData(t Test, name string) {
	t.Helper()
	if name != release.Newest() {
		Variant(t, "the last release's test")
	}
}

// Lengthy skips a test under -short, as in the gate. Such a test plays a side feature for a minute or more, and runs in the ledger.
func Lengthy(t Test) {
	t.Helper()
	if testing.Short() {
		t.Skipf("takes a minute or more: runs without -short")
	}
}

// reserved has the names of the tests that hold a place.
var reserved sync.Map

// Reserve waits for a place on the machine, and holds it until the test ends. A failed test then logs the machine's longest stall.
// Call Reserve after t.Parallel, and before a deadline of the test begins to run.
//
// The place covers all fleets of the test and of its subtests, for which Reserve returns at once. Tests that each waited for a
// second place could wait for each other.
func Reserve(t Test, cost Cost) {
	t.Helper()
	machine.reserve(t, cost)
}

func (b *budget) reserve(t Test, cost Cost) {
	t.Helper()
	for name := t.Name(); name != "."; name = path.Dir(name) {
		if _, holds := reserved.Load(name); holds {
			return
		}
	}
	asked := time.Now()
	place, err := b.take(t.Context(), cost)
	if err != nil {
		t.Fatalf("%v", err)
	}
	if waited := time.Since(asked); waited > time.Second {
		t.Logf("waited %v for a place on the machine", waited.Round(time.Second))
	}
	reserved.Store(t.Name(), true)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%v", place.LongestStall())
		}
		reserved.Delete(t.Name())
		if err := place.Release(); err != nil {
			t.Errorf("give the place back: %v", err)
		}
	})
}

// ForTest reserves a place, and makes a fleet that closes with the test.
// An unexpected exit or an ignored SIGTERM fails the test. ZERO_KEEP_FAILED=1 keeps a
// failed test's directory. Without root, a test with hosts is skipped, or fails with CI=true.
func ForTest(t Test, opts Options) *Fleet {
	t.Helper()
	if opts.Cost == 0 || cmp.Or(opts.Flavor, opts.Server.Flavor, testkit.DefaultFlavor()) == testkit.FlavorMySQL {
		opts.Cost = max(opts.Cost, Standard)
	}
	Reserve(t, opts.Cost)
	if keep, err := strconv.ParseBool(os.Getenv("ZERO_KEEP_FAILED")); err == nil && keep {
		opts.KeepOnFailure = true
	}
	f, err := New(opts)
	if errors.Is(err, ErrNotIsolated) {
		testkit.Missing(t, "root", err)
	}
	if err != nil {
		t.Fatalf("new fleet: %v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			f.Fail()
		}
		if err := f.Close(); err != nil {
			t.Errorf("close the fleet: %v", err)
		}
	})
	return f
}
