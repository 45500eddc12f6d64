package agent

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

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

// A crash of the host leaves anything in a file that was not synced. None of it says that the replica has received nothing.
func TestReceivedFileAfterACrash(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.has("0-1-9", "Yes")
		ok(t, r.hear(follows(3, 30)))
		for _, left := range []string{"", "\x00\x00\x00", `{"hostGroup":"or`, "{}", "null"} {
			ok(t, os.WriteFile(filepath.Join(r.dir, "received.json"), []byte(left), 0o600))
			r = r.restart()
			if !r.heartbeat(1).Forgot {
				t.Errorf("the file %q counts as empty", left)
			}
			r.has("0-1-9", "Yes")
			reminder := follows(3, 30)
			reminder.Position = "0-1-9"
			ok(t, r.hear(reminder))
			if r.heartbeat(1).Forgot {
				t.Errorf("after the file %q, a replica that has all of the primary's still blocks a failover", left)
			}
		}
	})
}

func TestReceivedFileOfAnIdleReplicaIsRebuilt(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.has("0-1-9", "Yes")
		whole := follows(3, 30)
		whole.Position = "0-1-9"
		ok(t, r.hear(whole))
		var keeping sync.WaitGroup
		defer keeping.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		keeping.Go(func() { r.memory.KeepHighWater(ctx) })
		time.Sleep(time.Second) // simulated
		file := filepath.Join(r.dir, "received.json")
		ok(t, os.WriteFile(file, make([]byte, 400), 0o600))
		time.Sleep(11 * time.Second)
		stop()
		keeping.Wait()
		if r.restart().heartbeat(1).Forgot {
			t.Error("the file is still damaged")
		}
	})
}
