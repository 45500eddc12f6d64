package keeper

import (
	"context"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience bounds every wait of a test. It is below longLease, so a wait for such a lease fails.
const patience = 25 * time.Second

var eventually = testkit.Patience(patience).Eventually

// within is a context for one call of a test.
func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

// arrived waits for a blocked order. A switch that ends earlier never sends it.
func arrived(t testing.TB, entered <-chan struct{}) {
	t.Helper()
	select {
	case <-entered:
	case <-time.After(patience):
		t.Fatal("never: the order arrives")
	}
}
