package replication

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// The expiry of binary logs puts a claimed GTID into gtid_purged, as a rebuild does. The row is still missing.
func TestClaimOutlastsItsBinaryLog(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newReplica()
		f := r.follower(t, t.TempDir())
		if !f.StopErrant(t.Context(), primaryAt, r.has(primaryUUID+"1-6", primaryUUID+"1-5", primaryUUID+"1-5")) {
			t.Fatal("a replica with a claimed GTID goes on")
		}
		r.primaryHas, r.now.State.GTIDPurged = primaryUUID+"1-9", primaryUUID+"1-6"
		if _, err := f.Follow(t.Context(), primarySource); !needsRebuild(err) {
			t.Errorf("Follow after the expiry: %v", err)
		}
	})
}
