package keepertest

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Patience bounds every wait of a test.
const Patience = 30 * time.Second

// Within returns the context for one call.
func Within(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Eventually waits for a condition.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	testkit.Patience(Patience).Eventually(t, what, ok)
}
