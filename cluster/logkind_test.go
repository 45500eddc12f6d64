package cluster

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// A directory stays with the store that it was made with, whatever is asked.
func TestLogStoreStays(t *testing.T) { overStores(t, logStoreStays) }

func logStoreStays(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		n := f.mustOpen(f.config("k1", 1))
		f.ready(n)
		f.mustPut("a", "1")
		f.close(n)
		c := f.again(n)
		c.LogStore = LogWAL
		if f.store == LogWAL {
			c.LogStore = LogBolt
		}
		n = f.mustOpen(c)
		f.ready(n)
		if _, isWAL := n.stores.log.(*walLog); isWAL != (f.store == LogWAL) {
			t.Errorf("a log in %s is kept in a %T now", f.store, n.stores.log)
		}
		if got := get(n.State(), "a"); got != "1" {
			t.Errorf("a = %q", got)
		}
		if !strings.Contains(f.log.String(), "the log stays") {
			t.Error("nobody is told")
		}
		c.LogStore = "etcd"
		if err := c.Validate(); err == nil {
			t.Error("an unknown store is taken")
		}
	})
}

// BenchmarkLogStores is proposals of 256 bytes to three keepers on loopback.
func BenchmarkLogStores(b *testing.B) {
	value := strings.Repeat("v", 256)
	for _, store := range []string{LogBolt, LogWAL} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%s/%d", store, callers), func(b *testing.B) {
				f := newFleet(b)
				f.setup = func(_ string, c *Config) { c.segmentSize = 0 }
				leader := f.leader(f.group(3)...)
				var left atomic.Int64
				var running sync.WaitGroup
				left.Store(int64(b.N))
				b.ResetTimer()
				for i := range callers {
					running.Go(func() {
						for left.Add(-1) >= 0 {
							if _, err := put(b.Context(), leader, fmt.Sprint("key ", i), value); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				running.Wait()
				b.StopTimer()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
			})
		}
	}
}
