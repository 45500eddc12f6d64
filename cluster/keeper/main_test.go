package keeper

import (
	"context"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/transport/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience bounds every wait of a test.
const patience = 15 * time.Second

// eventually waits for a condition, bounded.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
		wait.Sleep(t.Context(), 2*time.Millisecond)
	}
}

// within is a context for one call of a test.
func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}
