package diskwrite

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestHeartbeatsBesideStalledDisk(t *testing.T) {
	const beat, beats = 400 * time.Millisecond, 200
	for _, stall := range []time.Duration{0, 3 * time.Second, time.Minute} {
		simnet.Run(t, stall.String(), func(t *testing.T) {
			var w Writer
			var written atomic.Int32
			var longest, hung time.Duration
			healed := time.Now().Add(stall)
			for i := range int32(beats) {
				began := time.Now()
				w.Run(func() { <-time.After(time.Until(healed)); written.Store(i) })
				longest, hung = max(longest, time.Since(began)), max(hung, w.Hung())
				<-time.After(beat)
			}
			w.Wait()
			if longest != min(stall, patience) || written.Load() != beats-1 {
				t.Errorf("a heartbeat waited %v; the file is that of heartbeat %d", longest, written.Load())
			}
			if (stall-hung).Abs() > beat || w.Hung() != 0 {
				t.Errorf("the write hung for %v, and still does for %v", hung, w.Hung())
			}
		})
	}
}
