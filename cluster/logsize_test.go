package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// TestLogIsBoundedInBytes: few entries that are long bring a snapshot and a shorter log
// as well as many that are short.
func TestLogIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		f.setup = func(_ string, c *Config) { c.logBytes = 256 << 10 }
		n := f.mustOpen(f.config("k1", 1))
		f.ready(n)
		value, i := strings.Repeat("x", 4096), 0
		f.eventually("a snapshot, and the entries before it are gone", func() bool {
			for range 100 {
				i++
				f.mustPut(fmt.Sprint(i%10), value)
			}
			pause(t.Context(), logLook/4) // the writes of a sole keeper take no simulated time
			first, err := n.guard.FirstIndex()
			return err == nil && first > 1
		})
		if uint64(i) > n.cfg.SnapshotThreshold {
			t.Errorf("void: %d entries bring a snapshot anyhow", i)
		}
		if kept := n.raft.ReloadableConfig().TrailingLogs; kept >= n.cfg.TrailingLogs || kept < minTrailing {
			t.Errorf("%d entries are kept behind a snapshot", kept)
		}
	})
}

// A new keeper needs the leader's snapshot, which was lost or damaged after it was written.
// The leader takes another, and does not wait for thousands of entries.
func TestLostSnapshotIsReplaced(t *testing.T) {
	for name, lose := range map[string]func(snapshot string) error{
		"deleted": func(snapshot string) error { return os.RemoveAll(filepath.Dir(snapshot)) },
		"damaged": func(snapshot string) error {
			path := filepath.Join(snapshot, snapshotState)
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			data[len(data)/3] ^= 4
			return os.WriteFile(path, data, 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := newFleet(t)
				f.setup = func(_ string, c *Config) { c.TrailingLogs = 1 }
				join := f.reserve("k1", "k2")
				n := f.mustOpen(f.config("k1", 1))
				f.ready(n)
				f.mustPut("a", "1")
				if err := n.await(t.Context(), n.raft.Snapshot()); err != nil {
					t.Fatal(err)
				}
				f.eventually("the log begins behind the snapshot", func() bool { return firstIndex(t, n) > 1 })
				if err := lose(snapshotsOf(t, n)[0]); err != nil {
					t.Fatal(err)
				}
				second := f.mustOpen(f.config("k2", 0, join[0]))
				f.eventually("the new keeper has the state", func() bool { return get(second.State(), "a") == "1" })
			})
		})
	}
}
