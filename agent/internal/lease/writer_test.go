package lease

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestHeartbeatsBesideStalledDisk(t *testing.T) {
	const beat = 400 * time.Millisecond
	for stall, want := range map[time.Duration]time.Duration{ // the longest delay of a heartbeat
		0:               0,
		3 * time.Second: writePatience,
		time.Minute:     time.Minute - writePatience - 8*beat,
	} {
		simnet.Run(t, stall.String(), func(t *testing.T) {
			var w fileWriter
			var written atomic.Int32
			var longest time.Duration
			healed := time.Now().Add(stall)
			for i := range int32(20) {
				began := time.Now()
				w.run(func() { <-time.After(time.Until(healed)); written.Store(i) })
				longest = max(longest, time.Since(began))
				<-time.After(beat)
			}
			w.wait()
			if longest != want || written.Load() != 19 {
				t.Errorf("a heartbeat waited %v, want %v; the file is that of heartbeat %d", longest, want, written.Load())
			}
		})
	}
}
