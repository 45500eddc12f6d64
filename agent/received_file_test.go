package agent

import (
	"os"
	"path/filepath"
	"testing"
)

// R27: an agent that is killed while its primary lives knows afterwards what its replica had
// received, though somebody has restarted replication meanwhile.
func TestReceivedOutlivesAKill(t *testing.T) {
	r := newLeased(t, replica())
	hear := func(reign uint64, gtid string) {
		t.Helper()
		r.has(gtid, "Yes")
		ok(t, r.hear(follows(3, reign)))
	}
	hear(30, "0-1-9,7-1-1000000")
	r.noteReceived()
	hear(30, "0-1-20,7-1-1000001")
	r.noteReceived()
	r.has("0-1-5", "Connecting") // while no agent looks
	r = r.restart()
	r.wantHighWater("0-1-20,7-1-1000001")

	// What was received before a reign says nothing of it.
	r.lend()
	hear(40, "0-1-5")
	r = r.restart()
	r.wantHighWater("")
}

// A crash of the host leaves anything in a file that was not synced.
func TestTrailAfterACrash(t *testing.T) {
	r := newLeased(t, replica())
	for _, left := range []string{"", "\x00\x00\x00", `{"hostGroup":"or`, `{"position":"no position"}`} {
		ok(t, os.WriteFile(filepath.Join(r.dir, "received.json"), []byte(left), 0o600))
		r = r.restart()
		r.wantHighWater("")
	}
}
