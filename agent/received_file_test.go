package agent

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// R27: an agent that is killed while its primary lives knows afterwards what its replica had
// received, though somebody has restarted replication meanwhile.
func TestReceivedOutlivesAKill(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		hear := func(reign uint64, gtid string) {
			t.Helper()
			r.has(gtid, "Yes")
			ok(t, r.hear(follows(3, reign)))
		}
		hear(30, "0-1-9,7-1-1000000")
		ctx, stop := context.WithCancel(t.Context())
		var keeping sync.WaitGroup
		keeping.Go(func() { r.memory.KeepHighWater(ctx) })
		hear(30, "0-1-20,7-1-1000001")
		eventually(t, "the file has the mark", func() bool {
			text, _ := os.ReadFile(filepath.Join(r.dir, "received.json")) // it may not exist yet
			return strings.Contains(string(text), "0-1-20,7-1-1000001")
		})
		stop()
		keeping.Wait()
		r.has("0-1-5", "Connecting") // while no agent looks
		r = r.restart()
		r.wantHighWater("0-1-20,7-1-1000001")

		// What was received before a reign says nothing of it.
		r.lend()
		hear(40, "0-1-5")
		r = r.restart()
		r.wantHighWater("")
	})
}

// A crash of the host leaves anything in a file that was not synced.
func TestReceivedFileAfterACrash(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		for _, left := range []string{"", "\x00\x00\x00", `{"hostGroup":"or`, `{"position":"no position"}`} {
			ok(t, os.WriteFile(filepath.Join(r.dir, "received.json"), []byte(left), 0o600))
			r = r.restart()
			r.wantHighWater("")
		}
	})
}
