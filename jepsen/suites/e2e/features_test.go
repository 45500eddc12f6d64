package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// drawFeatures returns the pool and the read split of the seed that lies so far ahead of the run's. With the default seed,
// 0 gives both, 1 the pool, and 2 the split.
func drawFeatures(t *testing.T, ahead uint64) fleet.Features {
	t.Helper()
	features := fleet.DrawFeatures(testkit.Seed() + ahead)
	t.Logf("ZERO_SEED=%d draws the features %s", testkit.Seed(), features)
	return features
}

// usesFeatures waits until the metrics of every proxy show a new use of the stage's features.
func (s *scene) usesFeatures(t *testing.T, ctx context.Context) {
	t.Helper()
	for _, p := range s.Proxies {
		db, err := s.Open(p)
		succeeds(t, err)
		succeeds(t, s.Features.AwaitUse(ctx, p, db, load.Table), db.Close())
	}
}

// judgeFeatures follows a stopped load. No read was stale, none failed after mayFailUntil, and the proxies use their features with
// the new primary too.
func (s *scene) judgeFeatures(t *testing.T, ctx context.Context, work *load.Load, mayFailUntil time.Time) {
	t.Helper()
	if !s.Features.Any() {
		return
	}
	reads := work.Reads()
	t.Logf("%d reads were answered, and %d failed", reads.Answered, len(reads.Failures))
	if reads.Answered == 0 || len(reads.Stale) > 0 {
		t.Errorf("%d reads missed the acknowledged writes %v", reads.Answered, reads.Stale)
	}
	for _, f := range reads.Failures {
		if f.At.After(mayFailUntil) {
			t.Errorf("a read failed outside of a failover: %v", f.Err)
		}
	}
	s.usesFeatures(t, ctx)
}
