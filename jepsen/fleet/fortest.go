package fleet

import (
	"errors"
	"os"
	"strconv"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// ForTest makes a fleet that closes with the test. An unexpected exit or an ignored SIGTERM fails the test. ZERO_KEEP_FAILED=1 keeps a
// failed test's directory. Without root, a test with hosts is skipped, or fails with CI=true.
func ForTest(t testkit.TB, opts Options) *Fleet {
	t.Helper()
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
